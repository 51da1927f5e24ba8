using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Writes and reads one part of a key. An id of the user's own type is stored as the value that it holds, so a map can
/// change from <c>long</c> to <c>OrderId(long Value)</c> and keep its records.
/// </summary>
internal sealed class KeyPartFormat
{
    /// <summary>The maximum depth of ids that wrap other ids. It ends the search in a type that holds itself.</summary>
    private const int MaxDepth = 4;

    private readonly Type type;
    private readonly bool isIndexed;
    private readonly IdConversion? conversion;
    private readonly KeyPartFormat? inner;

    /// <exception cref="NotSupportedException">The type has no format.</exception>
    public KeyPartFormat(Type type, bool isIndexed, int depth = 0)
    {
        this.type = isIndexed ? Nullable.GetUnderlyingType(type) ?? type : type;
        this.isIndexed = isIndexed;
        if (KeyPart.FormOf(this.type, isIndexed) is { } form)
        {
            Form = form;
            return;
        }

        if (depth == MaxDepth)
        {
            throw new NotSupportedException($"{type.Name} lies inside {MaxDepth} other ids, which is too deep.");
        }

        conversion = IdConversion.Of(this.type);
        inner = new KeyPartFormat(conversion.ValueType, isIndexed, depth + 1);
        Form = inner.Form;
    }

    /// <inheritdoc cref="KeyPart.FormOf"/>
    public string Form { get; }

    /// <summary>Encodes a key, or one item of a key that is a tuple, as text.</summary>
    /// <param name="part">The part. An id may also be given as the value that it wraps, such as the text of a
    /// prefix.</param>
    /// <exception cref="ArgumentException">The part has another type, or would not be read back as it is.</exception>
    public string Write(object? part)
    {
        if (part is null && isIndexed)
        {
            return KeyPart.Null;
        }

        if (inner is not null)
        {
            return inner.Write(type.IsInstanceOfType(part) ? ValueOf(part) : part);
        }

        // A local DateTime has no right encoding. Converted to UTC, it would be the key of a DateTime that is not equal
        // to it. Unconverted, it would come back as another moment.
        return part is DateTime { Kind: DateTimeKind.Local } && !isIndexed
            ? throw new ArgumentException(
                "A local DateTime cannot be a key, because it depends on the time zone of the process. Nothing was applied. Call ToUniversalTime() on it.",
                nameof(part)
            )
            : KeyPart.Write(type, part);
    }

    /// <summary>Decodes a key, or one item of a key that is a tuple, from its text.</summary>
    /// <exception cref="FormatException">The text is no part of this type.</exception>
    /// <exception cref="OverflowException">A number is too large for this type.</exception>
    public object Read(string text) => inner is null ? KeyPart.Read(type, text) : IdOf(inner.Read(text));

    /// <summary>
    /// Returns the value under which an id is stored, and checks that the id comes back equal from it. If that holds
    /// for each id, two different ids cannot have the same value.
    /// </summary>
    private object? ValueOf(object id)
    {
        object? value = conversion!.ToValue(id);
        return value is null || id.Equals(conversion.FromValue(value))
            ? value
            : throw new ArgumentException(
                $"The {type.Name} '{id}' would be stored as '{value}', and read back as an id that is not equal to it. Nothing was applied. Make Equals compare values, and call LoomKeyTypes.Register with functions that keep the whole id.",
                nameof(id)
            );
    }

    private object IdOf(object value)
    {
        object id;
        try
        {
            id = conversion!.FromValue(value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new FormatException($"{type.Name} refuses the value '{value}': {exception.Message}", exception);
        }

        // A write with such an id would miss the record from which it was read.
        return value.Equals(conversion.ToValue(id))
            ? id
            : throw new FormatException($"{type.Name} changes the value '{value}' to '{conversion.ToValue(id)}'.");
    }
}
