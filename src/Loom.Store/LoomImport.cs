using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Store.Access;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Store.State;
using Loom.Store.Watch;

namespace Loom.Administration;

/// <summary>The calls that <c>loom import</c> makes on a member. The caller must be root.</summary>
internal sealed class LoomImport(CallerAccess access)
{
    private const int KeyPageBytes = 1 << 20;

    public int MaxStepBytes => Replica.Options.MaxRequestBytes;

    public string? CertifiedUser => access.CertifiedUser;

    private StoreReplica Replica => access.Replica;

    /// <summary>
    /// Returns this replica's state once it has caught up with the leader, so that it includes every acknowledged step
    /// of the import from etcd.
    /// </summary>
    public async ValueTask<StateGeneration> StateAsync(CancellationToken cancellationToken)
    {
        await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        Replica.Machine.AwaitBatch();
        return Replica.Machine.Serving;
    }

    /// <summary>
    /// Proposes one encoded step of an import from etcd, and waits until it is applied. A retry of the last step
    /// succeeds for any caller, because the first attempt may have enabled authentication.
    /// </summary>
    public async ValueTask ApplyAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        ImportStep step = Decode(payload);
        try
        {
            await access.ProposeAsync(step, cancellationToken).ConfigureAwait(false);
        }
        catch (LoomException) when (step is ImportFinish)
        {
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
            if (Replica.Machine.Serving.Import is not null)
            {
                throw;
            }
        }
    }

    /// <summary>Returns the next page of live keys after a key. The list is empty if there are no more.</summary>
    public async ValueTask<List<byte[]>> KeysAsync(ReadOnlyMemory<byte> after, CancellationToken cancellationToken)
    {
        StateGeneration state = await StateAsync(cancellationToken).ConfigureAwait(false);
        KeyPage page = new();
        state.Index.Visit([.. after.Span, 0], default, state.Revision, ref page);
        return page.Keys;
    }

    /// <summary>
    /// Returns a checksum of all changes after <paramref name="revision"/>. The checksum starts from 0, and adds the
    /// records as <see cref="HistoryHash"/> does.
    /// </summary>
    public async ValueTask<uint> HashAboveAsync(long revision, CancellationToken cancellationToken)
    {
        StateGeneration state = await StateAsync(cancellationToken).ConfigureAwait(false);
        uint sum = 0;
        List<PublishedEvent> found = [];
        for (long last = state.Revision; revision < last; found.Clear())
        {
            cancellationToken.ThrowIfCancellationRequested();
            revision = WatchHistory.Read(state, new WatchQuery(KeyRange.All), revision + 1, last, found);
            if (revision == 0)
            {
                throw Refusals.ToException(LoomErrorCode.Compacted);
            }

            RecordKey at = default;
            foreach (WatchEvent change in found.Select(one => one.Plain))
            {
                long main = change.KeyValue.ModRevision.Number;
                at = new(main, main == at.Main ? at.Sub + 1 : 0);
                HistoryHash.Append(ref sum, at, change.KeyValue, change.Kind == WatchEventKind.Delete);
            }
        }

        return sum;
    }

    private static ImportStep Decode(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return CommandReader.Decode(payload) as ImportStep
                ?? throw new CommandFormatException("It is another command.");
        }
        catch (CommandFormatException exception)
        {
            throw new LoomException(
                LoomErrorCode.InvalidRequest,
                $"The request is no step of an import. {exception.Message} Nothing was applied. Use loom import of the members' version."
            );
        }
    }

    private struct KeyPage() : IKeyVisitor
    {
        private int bytes;

        public List<byte[]> Keys { get; } = [];

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            Keys.Add(key.ToArray());
            bytes += key.Length + 32;
            return bytes < KeyPageBytes;
        }
    }
}
