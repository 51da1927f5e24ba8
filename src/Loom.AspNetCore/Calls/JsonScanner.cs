namespace Loom.AspNetCore.Calls;

/// <summary>
/// Finds the end of one JSON value, byte by byte, so that a body may hold several requests and arrive in pieces.
/// </summary>
/// <remarks>It knows only strings and brackets, and leaves the syntax to the parser. Its counts are exact up to the
/// first syntax error, where the parser stops. Utf8JsonReader cannot do this job, because it reads an unfinished string
/// again for each piece that arrives.</remarks>
internal sealed class JsonScanner
{
    /// <summary>The max depth of nested arrays and objects. Protobuf itself reads no deeper.</summary>
    public const int MaxDepth = 100;

    private int depth;
    private bool isInString;
    private bool isEscaped;

    // The letters of "null" that are still to come. A request may be just null, and only its length shows its end.
    private int lettersLeft;

    // The last byte outside of strings that was not white space.
    private char previous;

    /// <summary>
    /// The number of JSON values that the scanner has met so far, counting the outermost one and all inside it.
    /// </summary>
    public int Values { get; private set; }

    /// <summary>True once the scanner has taken the last byte of the outermost JSON value.</summary>
    public bool IsDone => Values > 0 && depth == 0 && !isInString && lettersLeft == 0;

    /// <summary>
    /// Scans the next bytes of a JSON value, stops at its end, and returns how many bytes it has consumed. The caller
    /// must skip the white space before a value.
    /// </summary>
    /// <exception cref="JsonBodyException">The value is nested too deeply, or starts with a byte that no request starts
    /// with.</exception>
    public int Take(ReadOnlySpan<byte> bytes)
    {
        int taken = 0;
        while (taken < bytes.Length && !IsDone)
        {
            char next = (char)bytes[taken++];
            if (isInString)
            {
                isInString = isEscaped || next != '"';
                isEscaped = !isEscaped && next == '\\';
            }
            else if (lettersLeft > 0)
            {
                lettersLeft--;
            }
            else if (next is not (' ' or '\t' or '\r' or '\n'))
            {
                TakeOutsideOfString(next);
            }
        }

        return taken;
    }

    private void TakeOutsideOfString(char next)
    {
        // Each item of an array, and each property of an object, is one value.
        if (depth == 0 || previous == ',' || (previous is '{' or '[' && next is not ('}' or ']')))
        {
            Values++;
        }

        previous = next;
        switch (next)
        {
            case '"':
                isInString = true;
                break;
            case '{' or '[':
                depth = depth < MaxDepth ? depth + 1 : throw JsonBodyException.Malformed("exceeded max depth");
                break;
            case '}' or ']' when depth > 0:
                depth--;
                break;
            case 'n' when depth == 0:
                lettersLeft = "ull".Length;
                break;
            case var _ when depth == 0:
                throw JsonBodyException.Malformed("expected a JSON object");
        }
    }
}
