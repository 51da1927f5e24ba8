using System.Diagnostics.CodeAnalysis;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>Opens sessions for clients, in which they number their own writes (rule P6).</summary>
/// <remarks>
/// Only a few openings run at a time. When the session table is full, each opening evicts the oldest session (rule P2).
/// With thousands under way, a member's new session would be evicted before its first write, again and again.
/// </remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class ClientSessions(IRaftNode node, TimeSpan timeout)
{
    /// <summary>
    /// The max number of concurrent openings. A hundred servers together stay below the table's 4,096 sessions.
    /// </summary>
    private const int MaxUnderWay = 32;

    private readonly SemaphoreSlim places = new(MaxUnderWay);

    /// <summary>
    /// Opens a session in which a remote client numbers its writes, so that a retry is applied only once. Only a holder
    /// of <paramref name="secret"/> can use it. Returns its id.
    /// </summary>
    /// <exception cref="LoomException">As for a write. A session that is never used does no harm, so a repeat is
    /// safe.</exception>
    public async ValueTask<long> OpenAsync(ReadOnlyMemory<byte> secret)
    {
        ClientProposal opening = ClientProposal.Opening(ClientWrite.OwnerOf(secret.Span));
        if (!await places.WaitAsync(timeout).ConfigureAwait(false))
        {
            throw NodeErrors.TooManyOpenings();
        }

        try
        {
            // The opening may use the reserve, because a client must be able to delete while the queues are full.
            byte[] noMember = new byte[Envelope.OpenSessionPayloadBytes];
            return (await node.ProposeAsync(new(noMember), isReserved: true, opening).ConfigureAwait(false)).Index;
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, CancellationToken.None);
        }
        finally
        {
            places.Release();
        }
    }
}
