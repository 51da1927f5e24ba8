namespace Loom.Raft.Transport;

/// <summary>
/// Copies the bodies of one message into new arrays, which are never reused (L10). Small bodies share an array that
/// stays off the large object heap. An array there would bring a full collection of the application's heap nearer.
/// </summary>
/// <param name="bytes">Of all bodies together, as the message's own length shows it.</param>
internal ref struct BodyArrays(int bytes)
{
    private const int MaxSharedBytes = 64 << 10;

    private int left = bytes;
    private Memory<byte> free;

    /// <exception cref="WireException">The bodies are longer than their message.</exception>
    public ReadOnlyMemory<byte> Copy(scoped ReadOnlySpan<byte> body)
    {
        if (body.Length > left)
        {
            throw new WireException("an entry longer than its message");
        }

        if (body.Length > free.Length)
        {
            // Room for whole bodies of this size only: those of one message are often alike.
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
