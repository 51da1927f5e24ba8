using System.Diagnostics;
using System.Security.Cryptography;
using Loom.Raft;

namespace Loom.Store.Typed;

/// <summary>
/// Writes one large value. The chunks go in under a short lease, so the store deletes them if this process dies. One
/// transaction then writes the head, takes the chunks off that lease, and deletes all other chunks of the record.
/// </summary>
internal sealed class ChunkUpload(Writer writer, Chunks chunks, byte[] value, int chunkBytes)
{
    private static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(60);

    private readonly string upload = RandomNumberGenerator.GetHexString(32, lowercase: true);

    private int Count => (value.Length + chunkBytes - 1) / chunkBytes;

    /// <param name="rest">The conditions of the write, and its operations on indexes.</param>
    /// <param name="key">The key of the record.</param>
    /// <param name="lease">The lease of the record; 0: none.</param>
    /// <param name="ct">Stops the waiting.</param>
    /// <returns>Null: nothing was applied, because another writer came first or the chunks were lost.</returns>
    public async ValueTask<Revision?> WriteAsync(Transaction rest, byte[] key, long lease, CancellationToken ct)
    {
        long staging = 0;
        try
        {
            try
            {
                staging = (await writer.Store.Leases.GrantAsync(LeaseTime, 0, ct).ConfigureAwait(false)).Id;
                await StageAsync(staging, ct).ConfigureAwait(false);
            }
            catch (LoomException error) when (error.Code == LoomErrorCode.LeaseNotFound)
            {
                return null;
            }
            catch (LoomException error) when (error.Outcome == WriteOutcome.Unknown)
            {
                throw TypedErrors.NotSent("a chunk of the value", error);
            }

            Transaction publish = rest with { Success = [.. rest.Success, .. Publish(key, lease)] };
            TransactionResult result = await writer.TransactAsync(publish, ct).ConfigureAwait(false);
            return result.Succeeded ? result.Revision : null;
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.KeyNotFound)
        {
            // A chunk is gone, so the store refused the whole transaction. No head ever lacks a chunk.
            return null;
        }
        finally
        {
            await RevokeAsync(staging, ct).ConfigureAwait(false);
        }
    }

    private async ValueTask StageAsync(long staging, CancellationToken ct)
    {
        long renewed = Stopwatch.GetTimestamp();
        for (int i = 0; i < Count; i++)
        {
            int at = i * chunkBytes;
            ReadOnlyMemory<byte> chunk = value.AsMemory(at, Math.Min(chunkBytes, value.Length - at));
            await writer.PutAsync(chunks.Key(upload, i), chunk, staging, ct).ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(renewed) > LeaseTime / 3)
            {
                renewed = Stopwatch.GetTimestamp();
                await writer.Store.Leases.KeepAliveAsync(staging, ct).ConfigureAwait(false);
            }
        }
    }

    private IEnumerable<Operation> Publish(byte[] key, long lease)
    {
        KeyRange own = chunks.Of(upload);
        yield return new DeleteOperation(new KeyRange(chunks.All.Start, own.Start));
        yield return new DeleteOperation(new KeyRange(own.End, chunks.All.End));
        for (int i = 0; i < Count; i++)
        {
            yield return new PutOperation(chunks.Key(upload, i), default) { IgnoreValue = true, Lease = lease };
        }

        yield return new PutOperation(key, Chunks.Head(upload, value.Length)) { Lease = lease };
    }

    /// <summary>
    /// Safe after an unknown outcome, too. If the head came first, the lease has no chunks left. If it comes later, it
    /// is refused.
    /// </summary>
    private async ValueTask RevokeAsync(long staging, CancellationToken ct)
    {
        try
        {
            if (staging != 0)
            {
                await writer.Store.Leases.RevokeAsync(staging, ct).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
            when (exception is LoomException or OperationCanceledException or ObjectDisposedException)
        {
            // The lease ends by itself, and the caller must hear the outcome of the write.
        }
    }
}
