namespace Loom.Raft.Rpc;

/// <summary>The response to a <see cref="RpcRequest"/>, or why there is none. On the wire: problem | bytes.</summary>
/// <param name="Bytes">The handler's own format.</param>
/// <param name="Problem">Continues a sentence that begins with the member's name; null: it responded.</param>
internal sealed record RpcResponse(ReadOnlyMemory<byte> Bytes, string? Problem = null)
{
    /// <summary>The largest entry of a log fits, behind 4 MiB of others.</summary>
    public const int MaxBytes = 72 << 20;

    public const int MaxWireBytes = MaxBytes + 8;
    private const int MaxProblemLength = 1000;

    /// <summary>Measured by the caller. Not on the wire.</summary>
    public TimeSpan RoundTrip { get; init; }

    public static RpcResponse Late { get; } = None("did not answer in time");

    public static RpcResponse None(string problem) =>
        new(default, problem.Length <= MaxProblemLength ? problem : problem[..MaxProblemLength]);

    public void Encode(WireWriter writer)
    {
        writer.Text(Problem ?? "");
        writer.Blob(Bytes.Span);
    }

    /// <exception cref="WireException">Not a reply.</exception>
    public static RpcResponse Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        string problem = reader.Text();
        byte[] bytes = reader.Blob().ToArray();
        reader.End();
        return problem.Length == 0 ? new RpcResponse(bytes) : None(problem);
    }
}
