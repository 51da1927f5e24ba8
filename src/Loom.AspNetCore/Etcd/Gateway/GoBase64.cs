namespace Loom.AspNetCore.Etcd.Gateway;

/// <summary>
/// Where Go's decoder of base64 gives up, which etcd's gateway uses: newlines are skipped anywhere, nothing else is,
/// and padding is required. .NET's decoder skips spaces and tabs as well, so it alone would take keys that etcd
/// refuses.
/// </summary>
internal static class GoBase64
{
    private const byte Padding = (byte)'=';

    /// <summary>Null: it is well-formed. Else the position that Go names.</summary>
    public static int? FindFault(ReadOnlySpan<byte> text)
    {
        int at = 0;
        int digits = 0;
        while (at < text.Length)
        {
            byte next = text[at++];
            if (IsDigit(next))
            {
                digits = (digits + 1) % 4;
            }
            else if (next == Padding)
            {
                return digits < 2 ? at - 1 : FindFaultBehindPadding(text, at, digits);
            }
            else if (!IsNewline(next))
            {
                return at - 1;
            }
        }

        return digits == 0 ? null : at - digits;
    }

    /// <summary>
    /// The first padding character is behind us: after two digits another one must follow, and then nothing.
    /// </summary>
    private static int? FindFaultBehindPadding(ReadOnlySpan<byte> text, int at, int digits)
    {
        if (digits == 2)
        {
            at = SkipNewlines(text, at);
            if (at == text.Length)
            {
                return at;
            }

            if (text[at++] != Padding)
            {
                return at - 2;
            }
        }

        at = SkipNewlines(text, at);
        return at == text.Length ? null : at;
    }

    private static int SkipNewlines(ReadOnlySpan<byte> text, int at)
    {
        while (at < text.Length && IsNewline(text[at]))
        {
            at++;
        }

        return at;
    }

    private static bool IsNewline(byte next) => next is (byte)'\n' or (byte)'\r';

    private static bool IsDigit(byte next) => char.IsAsciiLetterOrDigit((char)next) || next is (byte)'+' or (byte)'/';
}
