using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Encodes keys or indexed values of one type as text whose UTF-8 bytes sort like the values.</summary>
/// <remarks>
/// <para>The store orders keys only by their bytes, but a query wants numbers, dates and tuples in their own order. So
/// each part is written in an order-preserving form (<see cref="KeyPart"/>), and the parts of a tuple are joined by
/// <see cref="Separator"/>. Range queries rely on two invariants:</para>
/// <list type="bullet">
/// <item>No part contains the separator, so the text can always be split into its parts again.</item>
/// <item>The separator sorts before every other character. So a short part comes before a longer one that starts with
/// it, and all tuples with the same leading parts are adjacent.</item>
/// </list>
/// </remarks>
internal sealed class KeyFormat
{
    public const char Separator = KeyPart.Separator;

    /// <summary>
    /// The character that follows <see cref="Separator"/>. A key with this character appended is the exclusive end of a
    /// range that has the key and all tuples that start with it.
    /// </summary>
    public const char AfterSeparator = '\u0001';

    private readonly KeyPartFormat[] parts;
    private readonly bool isTuple;

    /// <summary>Creates the format for one type of keys or indexed values.</summary>
    /// <param name="type">The type of the keys.</param>
    /// <param name="isIndexed">Whether they are the values of an index. Those are never read back, so they may lose the
    /// scale of a decimal or the kind of a date.</param>
    /// <exception cref="NotSupportedException">Loom has no ordered encoding for this type.</exception>
    public KeyFormat(Type type, bool isIndexed = false)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        isTuple = IsTuple(type);
        try
        {
            parts = Array.ConvertAll(isTuple ? type.GetGenericArguments() : [type], part => new KeyPartFormat(
                part,
                isIndexed
            ));
        }
        catch (NotSupportedException reason)
        {
            throw new NotSupportedException(
                isIndexed
                    ? $"{type} cannot be indexed. {reason.Message} An index takes the types of keys, decimal, double, float, TimeSpan, TimeOnly, and flat tuples of up to seven of them. For a list, use AddListIndex."
                    : $"{type} cannot be a key. {reason.Message} A key is a string, an integer, an enum, bool, Guid, Ulid, DateOnly, DateTime, DateTimeOffset, an id that holds one of them, or a flat tuple of up to seven of them."
            );
        }
    }

    /// <summary>
    /// The names of the encodings of a key's parts, such as <c>string, integer</c> for a tuple, as the definition of an
    /// index stores them.
    /// </summary>
    public string Forms => string.Join(", ", parts.Select(part => part.Form));

    public static bool IsTuple(Type type) =>
        type.IsValueType && type.IsGenericType && typeof(ITuple).IsAssignableFrom(type);

    public string Write(object? key)
    {
        if (key is null)
        {
            throw new ArgumentNullException(nameof(key), "A key cannot be null.");
        }

        return isTuple ? WriteTuple((ITuple)key) : parts[0].Write(key);
    }

    /// <summary>Decodes a key from its text.</summary>
    /// <exception cref="FormatException">The text is no key of this type.</exception>
    /// <exception cref="OverflowException">A number is too large for this type.</exception>
    public TKey Read<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey>(string text)
    {
        if (!isTuple && !text.Contains(Separator, StringComparison.Ordinal))
        {
            return (TKey)parts[0].Read(text);
        }

        string[] texts = text.Split(Separator);
        if (texts.Length != parts.Length)
        {
            throw new FormatException($"The key has {texts.Length} parts instead of {parts.Length}.");
        }

        object[] values = new object[parts.Length];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = parts[i].Read(texts[i]);
        }

        return (TKey)Activator.CreateInstance(typeof(TKey), values)!;
    }

    private string WriteTuple(ITuple tuple) => string.Join(Separator, parts.Select((part, i) => part.Write(tuple[i])));
}
