namespace Loom.Store.Model;

/// <summary>
/// Guesses which first part of a key names its application or its table, so that a report can group keys.
/// </summary>
internal static class KeyPrefix
{
    private const int MaxBytes = 64;

    /// <summary>
    /// Returns the length of the prefix. It ends with the next '/' or ':'. Without one, it ends before the first digit,
    /// because what follows is usually an id. So "orders/17" has the prefix "orders/", and "session42" has "session".
    /// </summary>
    /// <param name="key">The whole key.</param>
    /// <param name="known">The length of a prefix that is already known. The next longer prefix is returned.</param>
    public static int LengthOf(ReadOnlySpan<byte> key, int known = 0)
    {
        int end = Math.Min(key.Length, MaxBytes);
        int separator = known + 1 < end ? key[(known + 1)..end].IndexOfAny("/:"u8) : -1;
        if (separator >= 0)
        {
            return known + separator + 2;
        }

        int digit = known < end ? key[known..end].IndexOfAnyInRange((byte)'0', (byte)'9') : -1;
        return digit < 0 ? end : known + Math.Max(1, digit);
    }
}
