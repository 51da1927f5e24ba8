namespace Loom.Raft.Rpc;

/// <summary>
/// The response to a <see cref="RpcRequest"/>, or the reason why there is none. On the wire it is: problem | bytes.
/// </summary>
/// <param name="Bytes">The content, in the handler's own format.</param>
/// <param name="Problem">Why there is no response, as the rest of a sentence that starts with the member's name, such
/// as "did not answer in time". It is null if the member responded.</param>
internal sealed record RpcResponse(ReadOnlyMemory<byte> Bytes, string? Problem = null)
{
    /// <summary>
    /// The maximum size of a response. It has room for the largest log entry after 4 MiB of other entries.
    /// </summary>
    public const int MaxBytes = 72 << 20;

    public const int MaxWireBytes = MaxBytes + 8;
    private const int MaxProblemLength = 1000;

    /// <summary>The time from the request to the response. The caller measures it, so it is not sent.</summary>
    public TimeSpan RoundTrip { get; init; }

    public static RpcResponse Late { get; } = None("did not answer in time");

    public static RpcResponse None(string problem) =>
        new(default, problem.Length <= MaxProblemLength ? problem : problem[..MaxProblemLength]);

    public void Encode(WireWriter writer)
    {
        writer.Text(Problem ?? "");
        writer.Blob(Bytes.Span);
    }

    /// <exception cref="WireException">The bytes are not a valid response.</exception>
    public static RpcResponse Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        string problem = reader.Text();
        byte[] bytes = reader.Blob().ToArray();
        reader.End();
        return problem.Length == 0 ? new RpcResponse(bytes) : None(problem);
    }
}
