using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace Loom.Core.Model;

/// <summary>Walks the members of a JSON object, or the elements of an array, without reading their values.</summary>
/// <remarks>
/// This is the inner loop of each query. It only finds where values start and end, which takes a fraction of the time of
/// a <c>Utf8JsonReader</c>. It does not validate, but it never leaves its bytes and always ends. On JSON that it cannot
/// follow, it throws <see cref="FormatException"/>.
/// </remarks>
internal ref struct JsonItems
{
    private readonly ReadOnlySpan<byte> json;
    private int at;

    /// <param name="container">The object or the array.</param>
    /// <param name="position">The <see cref="Position"/> of an earlier walk, to go on from there.</param>
    public JsonItems(in Scalar container, int position = 0)
    {
        at = position;
        container.Require(ScalarKind.Json);
        json = container.Bytes;
        IsObject = json is [(byte)'{', .., (byte)'}'];
        if (!IsObject && json is not [(byte)'[', .., (byte)']'])
        {
            throw new FormatException("The JSON value is no object and no list.");
        }
    }

    public bool IsObject { get; }

    /// <summary>How many bytes of the container the walk has passed.</summary>
    public readonly int Position => at;

    /// <summary>The place of the present item.</summary>
    public JsonItem Current { get; private set; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        // The position is at the opening bracket, at a comma, or at the closing bracket.
        if (at == json.Length - 1)
        {
            return false;
        }

        int nameStart = SkipSpace(json, at + 1);
        if (nameStart == json.Length - 1)
        {
            return false;
        }

        int nameEnd = nameStart;
        int valueStart = nameStart;
        bool isEscaped = false;
        if (IsObject)
        {
            nameEnd = json[nameStart] == '"' ? EndOfString(json, nameStart, ref isEscaped) : throw Malformed();
            int colon = SkipSpace(json, nameEnd);
            valueStart = json[colon] == ':' ? SkipSpace(json, colon + 1) : throw Malformed();
        }

        int valueEnd = EndOfValue(json, valueStart);
        Current = new(nameStart, nameEnd - nameStart, isEscaped, valueStart, valueEnd - valueStart);
        at = SkipSpace(json, valueEnd);
        return at == json.Length - 1 || json[at] == ',' ? true : throw Malformed();
    }

    private static FormatException Malformed() => new("The value is no valid JSON.");

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipSpace(ReadOnlySpan<byte> json, int at)
    {
        while (at < json.Length && json[at] <= ' ')
        {
            at++;
        }

        return at < json.Length ? at : throw Malformed();
    }

    /// <summary>Returns where the value ends that starts at a position.</summary>
    public static int EndOfValue(ReadOnlySpan<byte> json, int at)
    {
        bool isEscaped = false;
        if (json[at] == '"')
        {
            return EndOfString(json, at, ref isEscaped);
        }

        if (json[at] is (byte)'{' or (byte)'[')
        {
            return EndOfContainer(json, at);
        }

        int end = at;
        while (end < json.Length && json[end] is > (byte)' ' and not ((byte)',' or (byte)'}' or (byte)']'))
        {
            end++;
        }

        return end > at ? end : throw Malformed();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int EndOfString(ReadOnlySpan<byte> json, int at, ref bool isEscaped)
    {
        // Nearly all names end within one vector, and a call would take longer than this search.
        if (json.Length - at > Vector128<byte>.Count)
        {
            Vector128<byte> next = Vector128.Create(json[(at + 1)..]);
            uint stops = (
                Vector128.Equals(next, Vector128.Create((byte)'"'))
                | Vector128.Equals(next, Vector128.Create((byte)'\\'))
            ).ExtractMostSignificantBits();
            int stop = at + 1 + BitOperations.TrailingZeroCount(stops);
            if (stops != 0 && json[stop] == '"')
            {
                return stop + 1;
            }
        }

        return EndOfLongString(json, at, ref isEscaped);
    }

    private static int EndOfLongString(ReadOnlySpan<byte> json, int at, ref bool isEscaped)
    {
        for (at++; at < json.Length; at += 2)
        {
            int stop = json[at..].IndexOfAny((byte)'"', (byte)'\\');
            if (stop < 0)
            {
                break;
            }

            at += stop;
            if (json[at] == '"')
            {
                return at + 1;
            }

            isEscaped = true;
        }

        throw Malformed();
    }

    private static int EndOfContainer(ReadOnlySpan<byte> json, int at)
    {
        bool isEscaped = false;
        for (int depth = 0; at < json.Length; )
        {
            byte next = json[at];
            at = next == '"' ? EndOfString(json, at, ref isEscaped) : at + 1;
            if (next is (byte)'{' or (byte)'[')
            {
                depth++;
            }
            else if (next is (byte)'}' or (byte)']' && --depth == 0)
            {
                return at;
            }
        }

        throw Malformed();
    }
}

/// <summary>Where one member or element lies in its container. A name includes its quotes, and is empty in an array.</summary>
internal readonly record struct JsonItem(
    int NameStart,
    int NameLength,
    bool IsNameEscaped,
    int ValueStart,
    int ValueLength
)
{
    public Scalar NameIn(in Scalar container) =>
        NameLength == 0 ? Scalar.Null : container.Slice(ScalarKind.Json, NameStart, NameLength);

    public Scalar ValueIn(in Scalar container) =>
        container.Bytes[ValueStart] == 'n' ? Scalar.Null : container.Slice(ScalarKind.Json, ValueStart, ValueLength);

    /// <summary>Returns whether this member has the name that a term asks for.</summary>
    public bool IsNamedBy(Term term, in Scalar container)
    {
        ReadOnlySpan<byte> wanted = term.Utf8Name;

        // An escape has at most six bytes for each byte. A name that is too long to match is not worth unescaping.
        if (IsNameEscaped ? NameLength - 2 > 6 * wanted.Length : NameLength - 2 != wanted.Length)
        {
            return false;
        }

        ReadOnlySpan<byte> name = IsNameEscaped
            ? StoredScalars.ReadText(NameIn(container)).Bytes
            : container.Bytes.Slice(NameStart + 1, wanted.Length);
        return name.SequenceEqual(wanted) || (term.IgnoresCase && System.Text.Ascii.EqualsIgnoreCase(name, wanted));
    }
}
