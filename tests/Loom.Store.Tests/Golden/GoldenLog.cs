using System.Globalization;
using System.IO.Compression;
using System.IO.Hashing;
using System.Text;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.Testing.Storage;

namespace Loom.Store.Tests.Golden;

/// <summary>One line of a golden log.</summary>
/// <param name="Result">All that two members must agree on after the entry, as <see cref="GoldenLog.Apply"/> prints it.</param>
/// <param name="ClusterTime">The entry's time, in nanoseconds.</param>
/// <param name="Payload">The bytes of the command. A file has them compressed, since some are large and repetitive.</param>
internal sealed record GoldenEntry(string Result, long ClusterTime, byte[] Payload)
{
    public bool IsApplied => Result.Contains(" Applied ", StringComparison.Ordinal);

    public static GoldenEntry Parse(string line)
    {
        string[] fields = line.Split(" | ");
        using BrotliStream packed = new(
            new MemoryStream(Convert.FromBase64String(fields[2])),
            CompressionMode.Decompress
        );
        using MemoryStream payload = new();
        packed.CopyTo(payload);
        return new(fields[0], long.Parse(fields[1], CultureInfo.InvariantCulture), payload.ToArray());
    }

    public override string ToString()
    {
        byte[] packed = new byte[BrotliEncoder.GetMaxCompressedLength(Payload.Length)];
        _ = BrotliEncoder.TryCompress(Payload, packed, out int length);
        return FormattableString.Invariant($"{Result} | {ClusterTime} | {Convert.ToBase64String(packed, 0, length)}");
    }
}

/// <summary>Applies commands to an empty store at one feature level, and notes the result of each.</summary>
internal sealed class GoldenLog : IDisposable
{
    /// <summary>The term of all entries.</summary>
    public const long LeaderTerm = 1;

    private const long FirstDate = 1_800_000_000_000;

    private readonly LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());

    public GoldenLog() => machine.Open(default);

    public List<GoldenEntry> Entries { get; } = [];

    /// <summary>The cluster time of the next entries, in nanoseconds.</summary>
    public long Time { get; set; }

    /// <summary>The nanoseconds by which the cluster time advances before each command.</summary>
    public long TimePerEntry { get; set; }

    public long Revision => machine.Revision;

    public LoomStateMachine Machine => machine;

    public ReadView State => machine.Current.View;

    public long LastWork => machine.LastWork;

    public long AuthRevision => machine.Current.Auth.State.Revision;

    public static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    public static PutOperation Put(string key, string value = "") => new(Utf8(key), Utf8(value));

    public static DeleteOperation Delete(string prefix) => new(KeyRange.Prefix(prefix));

    public void Add(Command command)
    {
        Time += TimePerEntry;
        Apply(CommandWriter.Encode(command with { Date = NextDate(), Level = FeatureLevel.Newest }));
    }

    /// <summary>Adds one transaction with these operations.</summary>
    public void Add(params Operation[] operations) => Add(new TransactionCommand(new([], operations, [])));

    /// <summary>Finds the size below <paramref name="most"/> from which a command is refused. Adds that one, and then the one below.</summary>
    public void AddEdge(int most, Func<int, Command> ofSize)
    {
        int passes = 0;
        for (int fails = most; passes + 1 < fails; )
        {
            int size = (passes + fails) / 2;
            if (WouldApply(ofSize(size)))
            {
                passes = size;
            }
            else
            {
                fails = size;
            }
        }

        Add(ofSize(passes + 1));
        Add(ofSize(passes));
    }

    /// <summary>Returns whether a command would be applied next. It tries that on a copy of the store.</summary>
    private bool WouldApply(Command command)
    {
        using GoldenLog copy = new();
        foreach (GoldenEntry entry in Entries)
        {
            copy.Time = entry.ClusterTime;
            copy.Apply(entry.Payload);
        }

        copy.Add(command);
        return copy.Entries[^1].IsApplied;
    }

    /// <summary>Applies an encoded command, and returns its result.</summary>
    /// <remarks>
    /// The hash covers the records, leases, users and the catalog. The other fields are in no hash, but decide later
    /// commands, or what a replica answers.
    /// </remarks>
    public string Apply(byte[] payload, bool wantsResult = false)
    {
        ApplyResult[] results = new ApplyResult[1];
        machine.ApplyBatch(
            [new(Entries.Count + 1, LeaderTerm, Time, EntryKind.Command, payload, wantsResult)],
            results
        );
        Outcome outcome = results[0].Outcome;
        string code = outcome.Code == 0 ? "Applied" : ((LoomErrorCode)outcome.Code).ToString();
        string result = FormattableString.Invariant(
            $"{CommandWriter.KindOf(payload)} {code} branch={outcome.Branch} rev={outcome.Revision} extra={outcome.Extra} work={machine.LastWork} bytes={machine.Current.WrittenBytes} erased={machine.Current.EraseRevision} state={HashOfState():x8} {results[0].Hash:x32}"
        );
        Entries.Add(new(result, Time, payload));
        return result;
    }

    /// <summary>Dates mostly rise. But writes overtake each other by seconds, and now and then a clock is hours off.</summary>
    private long NextDate()
    {
        Random random = new(Entries.Count);
        int[] spreads = [0, 0, 2, 3_000, 3_000, 70_000];
        int spread = random.Next(50) == 0 ? 7_200_000 : spreads[random.Next(spreads.Length)];
        return FirstDate + (700L * (Entries.Count / 2)) + random.Next(-spread, spread);
    }

    /// <summary>Hashes what is derived from the entries: the history, its dates, the counts of leases and tokens, and indexes.</summary>
    private uint HashOfState()
    {
        XxHash32 hash = new();
        StateGeneration now = machine.Current;
        RevisionTime? newest = machine.ReadTimes(times =>
            times.ToArray() is [.., var last] ? last : (RevisionTime?)null
        );
        hash.Append(
            Utf8(FormattableString.Invariant($"{machine.Content.Hash} {now.CompactRevision} {now.OldestDate} {newest}"))
        );
        hash.Append(
            Utf8(
                FormattableString.Invariant(
                    $"{now.Leases} {now.LeaseShare} {now.NextLeaseExpiry} {machine.Tokens.Count}"
                )
            )
        );
        EntryRange all = new(default, default, Revision, null);
        foreach (IndexEntries entries in State.Catalog.All.Select(index => index.Entries).OfType<IndexEntries>())
        {
            entries.Tree.Read(all, long.MaxValue, isDescending: false, key => key.ToArray()).ForEach(hash.Append);
            hash.Append(Utf8($" {entries.Duplicates} "));
        }

        return hash.GetCurrentHashAsUInt32();
    }

    public void Dispose() => machine.Dispose();
}
