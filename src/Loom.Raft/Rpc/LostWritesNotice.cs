using System.Buffers.Binary;

namespace Loom.Raft.Rpc;

/// <summary>
/// Tells the other members that this one holds acknowledged writes which the cluster has lost (rule E16). Only this
/// member can see that, and it is about to stop. Without the notice, the others would take it for a member that is
/// merely down, and an operator would replace the last copy of those writes.
/// </summary>
internal static class LostWritesNotice
{
    private const string Topic = "loom.lost-writes";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Sends the notice to all members, and blocks for three seconds at most. If no member gets it, only this member's
    /// own log output reports the loss.
    /// </summary>
    public static void Send(MemberRpc rpc, MemberId self)
    {
        byte[] request = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(request, self.Value);
        _ = Task.WaitAny([rpc.CallAllAsync(Topic, request, Timeout)], Timeout);
    }

    /// <summary>
    /// Registers the handler for the notices of members that hold writes which the cluster has lost. It calls
    /// <paramref name="record"/> with the sender of each notice.
    /// </summary>
    public static void Serve(MemberRpc rpc, Func<MemberId, CancellationToken, Task> record) =>
        _ = rpc.Handle(Topic, async (request, token) =>
        {
            await record(new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(request.Span)), token)
                .ConfigureAwait(false);
            return [];
        });
}
