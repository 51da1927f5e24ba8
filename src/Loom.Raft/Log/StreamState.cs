using System.Buffers.Binary;
using System.IO.Hashing;
using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Log;

/// <summary>A configuration as the log stores it.</summary>
/// <param name="Index">Of its entry.</param>
/// <param name="Bytes">Of ConfigurationCodec. Empty where only the <see cref="LogOutline"/> names it.</param>
/// <param name="Hash">Of these bytes.</param>
internal readonly record struct StoredConfiguration(long Index, byte[] Bytes, ulong Hash)
{
    public StoredConfiguration(long index, ReadOnlySpan<byte> bytes)
        : this(index, bytes.ToArray(), XxHash3.HashToUInt64(bytes)) { }
}

/// <summary>
/// What the record stream says up to some point, entries apart: the state that a new segment restates (L6). The log
/// writer keeps one as it writes, recovery one as it reads;
/// both feed it the same records, so recovery checks every restatement against its own.
/// </summary>
internal sealed class StreamState
{
    private readonly List<StoredConfiguration> configurations;

    /// <summary>
    /// A log before its first entry. A member whose log begins behind other entries has been in the term of the last
    /// one.
    /// </summary>
    public StreamState(LogStart start, byte[] configuration)
        : this([new(start.Index, configuration)], new TermRuns(start.Index, start.Term))
    {
        LastIndex = start.Index;
        ClusterTime = start.ClusterTime;
        HardState = new HardState(start.Term, MemberId.None);
    }

    /// <summary>The first run of the terms is the base.</summary>
    public StreamState(List<StoredConfiguration> configurations, TermRuns terms) =>
        (this.configurations, Terms) = (configurations, terms);

    /// <summary>Of the base, and of the entries that this state has seen.</summary>
    public TermRuns Terms { get; }

    public long BaseIndex => Terms.Runs[0].First;

    public long BaseTerm => Terms.Runs[0].Term;

    public long LastIndex { get; set; }

    public HardState HardState { get; set; }

    public long CommitHint { get; set; }

    /// <summary>
    /// Cluster time at the last index (T5): of its entry, or of the snapshot that the log begins with.
    /// </summary>
    public long ClusterTime { get; set; }

    /// <summary>
    /// Ascending, from the one in force at the base to the newest: truncation may bring back any of them.
    /// </summary>
    public IReadOnlyList<StoredConfiguration> Configurations => configurations;

    /// <summary>An index at or below the last one supersedes the entries from there on.</summary>
    public void Append(in Entry entry, ReadOnlySpan<byte> body)
    {
        LastIndex = entry.Index;
        ClusterTime = entry.ClusterTime;
        Terms.CutFrom(entry.Index);
        Terms.Append(entry.Index, entry.Term);
        while (configurations.Count > 1 && configurations[^1].Index >= entry.Index)
        {
            configurations.RemoveAt(configurations.Count - 1);
        }
        if (entry.Kind == EntryKind.Configuration)
        {
            configurations.Add(new(entry.Index, body));
        }
    }

    public void Accept(in LogMark mark)
    {
        switch (mark.Kind)
        {
            case RecordKind.HardState:
                HardState = mark.HardState;
                break;
            case RecordKind.Base:
                MoveBase(mark.Index, mark.Term);
                break;
            default:
                Install(mark.Index, mark.Term, mark.Snapshot!);
                break;
        }
    }

    public void MoveBase(long index, long term)
    {
        Terms.MoveBase(index, term);
        LastIndex = Math.Max(LastIndex, index);
        while (configurations.Count > 1 && configurations[1].Index <= index)
        {
            configurations.RemoveAt(0);
        }
    }

    /// <summary>The log begins anew at a snapshot.</summary>
    private void Install(long index, long term, SnapshotBase snapshot)
    {
        Terms.RestartAt(index, term);
        LastIndex = index;
        ClusterTime = snapshot.ClusterTime;
        configurations.Clear();
        configurations.Add(new(snapshot.ConfigurationIndex, snapshot.Configuration));
    }

    public StreamState Copy() =>
        new([.. configurations], Terms.Copy())
        {
            LastIndex = LastIndex,
            HardState = HardState,
            CommitHint = CommitHint,
            ClusterTime = ClusterTime,
        };

    /// <exception cref="RaftException">CannotOpen: a newer version wrote the log.</exception>
    public IReadOnlyList<ConfigurationAt> DecodeConfigurations() => Decode(configurations);

    /// <inheritdoc cref="DecodeConfigurations"/>
    public static IReadOnlyList<ConfigurationAt> Decode(IEnumerable<StoredConfiguration> configurations)
    {
        try
        {
            return [.. configurations.Select(c => new ConfigurationAt(c.Index, ConfigurationCodec.Decode(c.Bytes)))];
        }
        catch (InvalidDataException e)
        {
            // The bytes have passed their checksum, so this is no damage, and the directory must stay.
            throw RaftException.CannotOpen($"This member cannot use its log: {e.Message}. No data was changed.", e);
        }
    }

    public bool Agrees(StreamState other)
    {
        return BaseIndex == other.BaseIndex
            && BaseTerm == other.BaseTerm
            && LastIndex == other.LastIndex
            && HardState == other.HardState
            && CommitHint == other.CommitHint
            && ClusterTime == other.ClusterTime
            && configurations
                .Select(one => (one.Index, one.Hash))
                .SequenceEqual(other.configurations.Select(one => (one.Index, one.Hash)));
    }

    /// <summary>The configurations that a restatement carries.</summary>
    public IEnumerable<StoredConfiguration> Restated
    {
        get { return configurations; }
    }

    public void EncodeRestatement(Span<byte> payload)
    {
        HardState state = HardState;
        BinaryPrimitives.WriteInt64LittleEndian(payload, BaseIndex);
        BinaryPrimitives.WriteInt64LittleEndian(payload[8..], BaseTerm);
        BinaryPrimitives.WriteInt64LittleEndian(payload[16..], LastIndex);
        BinaryPrimitives.WriteInt64LittleEndian(payload[24..], CommitHint);
        BinaryPrimitives.WriteInt64LittleEndian(payload[32..], state.Term);
        BinaryPrimitives.WriteUInt64LittleEndian(payload[40..], state.Vote.Value);
        BinaryPrimitives.WriteInt32LittleEndian(payload[48..], Restated.Count());
        long time = ClusterTime;
        BinaryPrimitives.WriteInt64LittleEndian(payload[52..], time);
    }

    /// <summary>
    /// A restatement without its configurations, which follow in records of their own and are added by
    /// <see cref="AddRestated"/>.
    /// </summary>
    public static StreamState DecodeRestatement(ReadOnlySpan<byte> payload, out int configurationsToCome)
    {
        WireReader reader = new(payload);
        StreamState state = new([], new TermRuns(reader.Int64(), reader.Int64()))
        {
            LastIndex = reader.Int64(),
            CommitHint = reader.Int64(),
            HardState = new HardState(reader.Int64(), new MemberId(reader.UInt64())),
        };
        (configurationsToCome, state.ClusterTime) = (reader.Int32(), reader.Int64());
        return state;
    }

    public void AddRestated(ReadOnlySpan<byte> payload) =>
        configurations.Add(new(BinaryPrimitives.ReadInt64LittleEndian(payload), payload[8..]));
}
