using System.Security.Cryptography;
using Google.Protobuf;
using Loom.Client.Protos.Admin;
using Loom.Core.Runtime;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using ImportService = Loom.Client.Protos.Admin.Import.ImportClient;

namespace Loom.Server.Cli.Import;

/// <summary>
/// The Loom cluster that one run of an import writes to. It batches records into steps, and has at most one step in
/// flight.
/// </summary>
internal sealed class ImportTarget(ImportCalls client)
{
    /// <summary>
    /// The bytes that one request of <c>loom import</c> needs in addition to the key versions that it carries, if the
    /// caller has the longest possible user name.
    /// </summary>
    public const int FrameBytes = 512;

    private const int StepBytes = 1 << 20;
    private const int LeaseBytes = 20;

    private readonly BulkPace pace = new(_ => new(client.RunAsync(one => one.AskPaceAsync())));
    private List<ImportedRecord> records = [];
    private Task underWay = Task.CompletedTask;
    private int bytes;
    private int maxBytes;

    public ImportCalls Client => client;

    public long Run { get; } = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8));

    public bool HasBegun { get; private set; }

    /// <summary>
    /// The revision and sub-revision after the last change of etcd that the Loom cluster has, or that is on its way
    /// there. The copy continues here.
    /// </summary>
    public RecordKey Next { get; private set; }

    /// <summary>
    /// etcd's compacted revision, which is sent to the Loom cluster with each batch of copied changes. It is -1 if
    /// there is none.
    /// </summary>
    public long Compacted { get; set; } = -1;

    public static bool IsRefusal(CommandException exception) =>
        exception.Code == LoomError.NameOf(LoomErrorCode.ImportRefused);

    public static bool AsksForUser(CommandException exception) =>
        (
            (LoomErrorCode[])
                [
                    LoomErrorCode.AuthenticationRequired,
                    LoomErrorCode.AuthenticationFailed,
                    LoomErrorCode.InvalidToken,
                    LoomErrorCode.PermissionDenied,
                ]
        ).Any(code => exception.Code == LoomError.NameOf(code));

    /// <summary>Asks the Loom cluster whether an import from etcd is under way there, and how far it has got.</summary>
    /// <exception cref="TakenOverException">This run had started, and another one has taken over.</exception>
    public async Task<ImportStatusResponse> StatusAsync()
    {
        try
        {
            ImportStatusResponse status = await client.CallAsync(
                (invoker, call) => new ImportService(invoker).StatusAsync(new(), call)
            );
            return !HasBegun || (status.Running && status.Run == Run) ? status : throw new TakenOverException();
        }
        catch (CommandException exception) when (exception.IsUnimplemented)
        {
            throw CommandException.Usage(
                $"{string.Join(',', client.Client.Endpoints)} is no node of Loom. Nothing was changed",
                "name Loom with --endpoints, and etcd with --from"
            );
        }
    }

    /// <summary>
    /// Starts or takes over the import from the etcd with the id <paramref name="source"/>, and returns the status from
    /// which the copy continues. From now on the cluster refuses the requests of any earlier <c>loom import</c>.
    /// </summary>
    public async Task<ImportStatusResponse> BeginAsync(ulong source)
    {
        await ApplyAsync(new ImportBegin(Run, source));
        HasBegun = true;
        ImportStatusResponse status = await StatusAsync();
        Next = new(status.Revision, status.NextSub);
        maxBytes = Math.Min(StepBytes, status.MaxStepBytes - FrameBytes);
        return status;
    }

    /// <summary>
    /// Adds one change of etcd to the batch that goes to the Loom cluster next, after sending that batch if it is full.
    /// A change that the cluster already has is skipped.
    /// </summary>
    public async ValueTask AddAsync(ImportedRecord record)
    {
        if (new RecordKey(record.Main, record.Sub).CompareTo(Next) < 0)
        {
            return;
        }

        int size = ImportedRecord.OverheadBytes + record.Key.Length + record.Value.Length;
        if (records.Count == ImportStepCodec.MaxItems || (records.Count > 0 && bytes + size > maxBytes))
        {
            // The client ends this wait when the command is interrupted.
            await pace.WaitAsync(CancellationToken.None);
            await SendAsync();
        }

        records.Add(record);
        bytes += size;
        Next = new(record.Main, record.Sub + 1);
    }

    /// <summary>
    /// Sends the changes of etcd that are still buffered to the Loom cluster, and waits until all are acknowledged.
    /// </summary>
    public async Task FlushAsync()
    {
        if (records.Count > 0)
        {
            await SendAsync();
        }

        await underWay;
    }

    /// <summary>
    /// Compacts the Loom cluster at etcd's compacted revision (<see cref="Compacted"/>), which may lie above the last
    /// change that was copied.
    /// </summary>
    public async Task CompactAsync()
    {
        await FlushAsync();
        await ApplyAsync(new ImportRecords(Run, Compacted, []));
        Next = Compacted > Next.Main ? new(Compacted, 0) : Next;
    }

    public async Task GrantAsync(IEnumerable<KeyValuePair<long, long>> leases)
    {
        int count = Math.Clamp(maxBytes / LeaseBytes, 1, ImportStepCodec.MaxItems);
        foreach (ImportedLease[] some in leases.Select(one => new ImportedLease(one.Key, one.Value)).Chunk(count))
        {
            await ApplyAsync(new ImportLeases(Run, some));
        }
    }

    public Task FinishAsync(long revision, byte[] users) => ApplyAsync(new ImportFinish(Run, revision, users));

    /// <summary>Returns the cluster's live keys that match the predicate.</summary>
    public async Task<List<ByteString>> KeysAsync(Func<ByteString, bool> which)
    {
        List<ByteString> found = [];
        ImportKeysRequest request = new();
        while (
            await client.CallAsync((invoker, call) => new ImportService(invoker).KeysAsync(request, call))
                is { Keys: [.., var last] } page
        )
        {
            found.AddRange(page.Keys.Where(which));
            request.After = last;
        }

        return found;
    }

    /// <summary>
    /// Returns the cluster's hash at a revision, as etcd's HashKV computes it. That reads the whole state, so it gets a
    /// longer timeout than other calls.
    /// </summary>
    public async Task<uint> HashAsync(long revision)
    {
        StateHashResponse response = await client.CallAsync(
            (invoker, call) =>
                new Upkeep.UpkeepClient(invoker).HashAsync(new StateHashRequest { Revision = revision }, call),
            TimeSpan.FromMinutes(10)
        );
        return response.Hash;
    }

    public async Task<uint> HashAboveAsync(long revision) =>
        (
            await client.CallAsync(
                (invoker, call) => new ImportService(invoker).HashAsync(new() { Above = revision }, call)
            )
        ).Hash;

    private async Task SendAsync()
    {
        await underWay;
        underWay = ApplyAsync(new ImportRecords(Run, Compacted, records));
        records = new(records.Count);
        bytes = 0;
    }

    private async Task ApplyAsync(ImportStep step)
    {
        ImportApplyRequest request = new() { Step = UnsafeByteOperations.UnsafeWrap(CommandWriter.Encode(step)) };
        try
        {
            await client.CallAsync((invoker, call) => new ImportService(invoker).ApplyAsync(request, call));
        }
        catch (CommandException exception) when (step is ImportRecords or ImportLeases && IsRefusal(exception))
        {
            await StatusAsync();
            throw;
        }
        catch (CommandException exception) when (exception.Code == LoomError.NameOf(LoomErrorCode.NoSpace))
        {
            // Replace the member's advice to delete keys and compact, because the cluster refuses both during an
            // import.
            throw CommandException.Failure(
                "the cluster has no space for more of etcd's data. What was copied stays",
                "see loom status; free disk space or run loom config set quota SIZE, and then run the import again"
            );
        }
    }
}
