using System.Diagnostics.CodeAnalysis;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>
/// Opens the sessions of clients (P6), a few at a time. In a full table each opening ends the oldest session (P2).
/// With thousands under way, a member's new session would end before its first write, again and again.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class ClientSessions(IRaftNode node, TimeSpan timeout)
{
    /// <summary>A hundred servers together stay below the 4,096 places of the table.</summary>
    private const int MostUnderWay = 32;

    private readonly SemaphoreSlim places = new(MostUnderWay);

    /// <summary>Opens a session that only a holder of the secret can use, and returns its id.</summary>
    /// <exception cref="LoomException">As for a write. A session that is never used does no harm, so a repeat is safe.</exception>
    public async ValueTask<long> OpenAsync(ReadOnlyMemory<byte> secret)
    {
        ClientProposal opening = ClientProposal.Opening(ClientWrite.OwnerOf(secret.Span));
        if (!await places.WaitAsync(timeout).ConfigureAwait(false))
        {
            throw NodeErrors.TooManyOpenings();
        }

        try
        {
            // With the reserve: a client must be able to delete while the queues are full.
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
