namespace Loom.Raft.Transport;

/// <summary>
/// Copies the bodies of a received message into new arrays, which are never reused (rule L10). Small bodies share an
/// array that is small enough to stay off the large object heap, because allocations there bring a full collection of
/// the application's heap nearer.
/// </summary>
/// <param name="bytes">The total size of the bodies, as computed from the length of the message.</param>
internal ref struct BodyArrays(int bytes)
{
    private const int MaxSharedBytes = 64 << 10;

    private int left = bytes;
    private Memory<byte> free;

    /// <summary>
    /// Returns a copy of the next entry's or proposal's body in a received message, so that the receive buffer can be
    /// reused.
    /// </summary>
    /// <exception cref="WireException">The bodies are longer than their message.</exception>
    public ReadOnlyMemory<byte> Copy(scoped ReadOnlySpan<byte> body)
    {
        if (body.Length > left)
        {
            throw new WireException("an entry longer than its message");
        }

        if (body.Length > free.Length)
        {
            // Size the array as a multiple of this body, because the bodies of one message often have the same size.
            int room = Math.Max(1, MaxSharedBytes / body.Length) * body.Length;
            free = GC.AllocateUninitializedArray<byte>(Math.Min(room, left));
        }

        Memory<byte> copy = free[..body.Length];
        body.CopyTo(copy.Span);
        free = free[body.Length..];
        left -= body.Length;
        return copy;
    }
}
