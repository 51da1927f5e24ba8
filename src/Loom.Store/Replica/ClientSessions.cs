using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>Opens sessions for clients, in which they number their own writes (rule P6).</summary>
/// <remarks>
/// Only a few openings run at a time. When the session table is full, each opening evicts an older session (rule P2).
/// With thousands under way, a client's new session would be evicted before its first write, again and again.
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

    // An opening first waits in the line of its account, so thousands of one user do not stand before another user's.
    // Accounts share a fixed number of lines, by their hash.
    private readonly SemaphoreSlim[] lines = [.. Enumerable.Range(0, 64).Select(_ => new SemaphoreSlim(MaxUnderWay))];

    /// <summary>
    /// Opens a session in which a remote client numbers its writes, so that a retry is applied only once. Only a holder
    /// of <paramref name="secret"/> can use it, and it is charged to <paramref name="account"/>. Returns its id.
    /// </summary>
    /// <exception cref="LoomException">As for a write. A session that is never used does no harm, so a repeat is
    /// safe.</exception>
    public async ValueTask<long> OpenAsync(ReadOnlyMemory<byte> secret, string account)
    {
        ClientProposal opening = ClientProposal.Opening(ClientWrite.OwnerOf(secret.Span));
        ulong hash = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(account)));
        SemaphoreSlim line = lines[hash % (ulong)lines.Length];
        if (!await line.WaitAsync(timeout).ConfigureAwait(false))
        {
            throw NodeErrors.TooManyOpenings();
        }

        try
        {
            return await ProposeAsync(opening, ClientProposal.OpeningPayload(hash)).ConfigureAwait(false);
        }
        finally
        {
            line.Release();
        }
    }

    private async ValueTask<long> ProposeAsync(ClientProposal opening, byte[] payload)
    {
        if (!await places.WaitAsync(timeout).ConfigureAwait(false))
        {
            throw NodeErrors.TooManyOpenings();
        }

        try
        {
            // The opening may use the reserve, because a client must be able to delete while the queues are full.
            return (await node.ProposeAsync(new(payload), isReserved: true, opening).ConfigureAwait(false)).Index;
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
