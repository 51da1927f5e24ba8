namespace Loom.AspNetCore.Etcd.Gateway;

/// <summary>
/// Finds the end of a request, byte by byte, so that a body may hold several and arrive in pieces. It knows strings and
/// brackets, and leaves the syntax to the parser. Its counts are exact up to the first fault, where the parser stops.
/// Utf8JsonReader cannot do this: it reads an unfinished string again for each piece that arrives.
/// </summary>
internal sealed class JsonScanner
{
    /// <summary>Arrays and objects inside each other. protobuf itself reads no deeper.</summary>
    public const int MaxDepth = 100;

    private int depth;
    private bool isInString;
    private bool isEscaped;

    // A request may be null, and only its length says where that ends.
    private int lettersLeft;

    // The last byte outside of strings that was no space.
    private char previous;

    /// <summary>How many values have begun: the one at the top, and those in it.</summary>
    public int Values { get; private set; }

    /// <summary>True: the value ended with the last byte.</summary>
    public bool IsDone => Values > 0 && depth == 0 && !isInString && lettersLeft == 0;

    /// <summary>Takes bytes up to the end of the value, and says how many. The first byte of a value is no space.</summary>
    /// <exception cref="JsonBodyException">The value is nested too deeply, or no request begins so.</exception>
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
