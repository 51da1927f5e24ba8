using System.Buffers.Binary;
using System.IO.Hashing;
using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Log;

/// <summary>A configuration as the log stores it.</summary>
/// <param name="Index">The index of its entry.</param>
/// <param name="Bytes">The configuration, as <c>ConfigurationCodec</c> encodes it. It is empty if only the
/// <see cref="LogOutline"/> names the configuration.</param>
/// <param name="Hash">The hash of the encoded configuration.</param>
internal readonly record struct StoredConfiguration(long Index, byte[] Bytes, ulong Hash)
{
    public StoredConfiguration(long index, ReadOnlySpan<byte> bytes)
        : this(index, bytes.ToArray(), XxHash3.HashToUInt64(bytes)) { }
}

/// <summary>
/// All that the records of a log say up to some point, except the entries themselves: the term, the vote, the base, the
/// last index and the configurations. Each new segment starts with a copy of this state, its restatement, so that older
/// segments can be freed (rule L6).
/// </summary>
/// <remarks>
/// The log writer keeps one such state as it writes, and recovery keeps one as it reads. Both see the same records, so
/// recovery can check each restatement against its own state.
/// </remarks>
internal sealed class StreamState
{
    private readonly List<StoredConfiguration> configurations;

    /// <summary>
    /// Creates the state of a log that has no entry yet. If the log starts after the entries of a backup, the member
    /// starts in the term of the last of them.
    /// </summary>
    public StreamState(LogStart start, byte[] configuration)
        : this([new(start.Index, configuration)], new TermRuns(start.Index, start.Term))
    {
        LastIndex = start.Index;
        ClusterTime = start.ClusterTime;
        HardState = new HardState(start.Term, MemberId.None);
    }

    /// <summary>
    /// Creates the state of a log with these configurations, whose base is the first index in <paramref name="terms"/>.
    /// </summary>
    public StreamState(List<StoredConfiguration> configurations, TermRuns terms)
    {
        this.configurations = configurations;
        Terms = terms;
    }

    /// <summary>The term at the log's base index, and the terms of the entries that were added to this state.</summary>
    public TermRuns Terms { get; }

    public long BaseIndex => Terms.Runs[0].First;

    public long BaseTerm => Terms.Runs[0].Term;

    public long LastIndex { get; set; }

    public HardState HardState { get; set; }

    public long CommitHint { get; set; }

    /// <summary>
    /// The cluster time in the last entry, or in the snapshot after which the log starts if it has no entry (rule T5).
    /// </summary>
    public long ClusterTime { get; set; }

    /// <summary>
    /// The configurations, from the one in force at the base to the newest. All are kept, because cutting off later
    /// entries may bring any of them back into force.
    /// </summary>
    public IReadOnlyList<StoredConfiguration> Configurations => configurations;

    /// <summary>
    /// Takes in an entry. If its index is not above the last one, it supersedes the entries from that index on.
    /// </summary>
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

    /// <summary>Replaces the whole log with a snapshot.</summary>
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

    /// <summary>Returns the configurations in decoded form.</summary>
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
            // The bytes have passed their checksum, so this is not damage, and the directory must be kept.
            throw e.InnerException as RaftException
                ?? RaftException.CannotOpen($"This member cannot use its log: {e.Message}. No data was changed.", e);
        }
    }

    /// <summary>Returns whether two states are equal in all that a restatement records.</summary>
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

    /// <summary>
    /// The configurations that are repeated at the start of each new segment, in its copy of this state.
    /// </summary>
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
    /// Decodes the copy of this state that starts a segment (its restatement), without its configurations. They follow
    /// as records of their own, which the caller passes to <see cref="AddRestated"/>.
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
        int configurationCount = reader.Int32();
        long clusterTime = reader.Int64();
        configurationsToCome = configurationCount;
        state.ClusterTime = clusterTime;
        return state;
    }

    public void AddRestated(ReadOnlySpan<byte> payload) =>
        configurations.Add(new(BinaryPrimitives.ReadInt64LittleEndian(payload), payload[8..]));
}
