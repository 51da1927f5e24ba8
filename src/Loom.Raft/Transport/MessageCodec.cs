using System.Text;
using Loom.Raft.Consensus;

namespace Loom.Raft.Transport;

/// <summary>
/// Turns a consensus <see cref="Message"/> into the body of a frame, and back. The frame has the version and the
/// checksum.
/// </summary>
/// <remarks>
/// <code>
/// kind u8 | from u64 | to u64 | term i64 | the fields of the kind, in the order in which Encode writes them
/// </code>
/// A number takes 8 bytes, little-endian, and a bool takes one. An optional part has a bool before it that says whether
/// it is there. An append ends with its entries (<see cref="EntryListCodec"/>).
/// </remarks>
internal static class MessageCodec
{
    private const int NumberSize = 8;
    private const int BoolSize = 1;

    /// <summary>The bytes that every message starts with: its kind, its sender, its receiver and its term.</summary>
    private const int HeadSize = 1 + (3 * NumberSize);

    /// <summary>
    /// The first byte of a message. Never renumber, because members of two versions talk during an upgrade.
    /// </summary>
    private enum Kind : byte
    {
        PreVoteRequest = 1,
        PreVoteResponse = 2,
        VoteRequest = 3,
        VoteResponse = 4,
        TimeoutNow = 5,
        AppendRequest = 6,
        AppendAccepted = 7,
        AppendRefused = 8,
        Heartbeat = 9,
        HeartbeatResponse = 10,
        SnapshotNeeded = 11,
        StateReport = 12,
        ReadIndexRequest = 13,
        ReadIndexResponse = 14,
        ReadLeaseRequest = 15,
        ReadLeaseGrant = 16,
        ReadLeaseReceipt = 17,
        ReadLeaseRecall = 18,
        ReadLeaseRelease = 19,
    }

    /// <summary>Returns the encoded size in bytes, which a channel counts against its queue limit (rule P5).</summary>
    public static int SizeOf(Message message) =>
        HeadSize
        + message switch
        {
            AppendRequest append => (6 * NumberSize) + EntryListCodec.SizeOf(append.Entries),
            Heartbeat heartbeat => ((heartbeat.Plan is null ? 7 : 9) * NumberSize) + BoolSize,
            HeartbeatResponse response => ((response.Report is null ? 3 : 5) * NumberSize) + (2 * BoolSize),
            AppendRefused or ReadLeaseGrant => 4 * NumberSize,
            PreVoteRequest or SnapshotNeeded or ReadIndexResponse or ReadLeaseRequest => 3 * NumberSize,
            VoteRequest or VoteResponse => (2 * NumberSize) + BoolSize,
            AppendAccepted or ReadIndexRequest or ReadLeaseReceipt or ReadLeaseRelease => 2 * NumberSize,
            ReadLeaseRecall => NumberSize,
            StateReport report => (3 * NumberSize) + sizeof(uint) + Encoding.UTF8.GetByteCount(report.Version),
            PreVoteResponse => BoolSize,
            TimeoutNow => 0,
            _ => throw NoEncoding(message),
        };

    public static void Encode(WireWriter writer, Message message)
    {
        switch (message)
        {
            case AppendRequest append:
                WriteHead(writer, Kind.AppendRequest, append);
                WriteNumbers(writer, append.PreviousIndex, append.PreviousTerm, append.Commit, append.LeaderFlushed);
                writer.Int64(append.Round);
                writer.UInt64(append.CounterBits);
                EntryListCodec.Encode(writer, append.Entries);
                break;
            case AppendAccepted accepted:
                WriteHead(writer, Kind.AppendAccepted, accepted);
                WriteNumbers(writer, accepted.Match, accepted.Round);
                break;
            case AppendRefused refused:
                WriteHead(writer, Kind.AppendRefused, refused);
                WriteNumbers(writer, refused.PreviousIndex, refused.HintIndex, refused.HintTerm, refused.Round);
                break;
            case Heartbeat heartbeat:
                EncodeHeartbeat(writer, heartbeat);
                break;
            case HeartbeatResponse response:
                EncodeHeartbeatResponse(writer, response);
                break;
            case SnapshotNeeded needed:
                WriteHead(writer, Kind.SnapshotNeeded, needed);
                WriteNumbers(writer, needed.MinIndex, needed.MinIndexTerm, needed.Commit);
                break;
            case StateReport report:
                WriteHead(writer, Kind.StateReport, report);
                writer.Int64(report.Index);
                writer.UInt64((ulong)(report.Hash >> 64));
                writer.UInt64((ulong)report.Hash);
                writer.Text(report.Version);
                break;
            case ReadMessage read:
                EncodeRead(writer, read);
                break;
            default:
                EncodeElection(writer, message);
                break;
        }
    }

    /// <summary>Reads a message. The bodies of entries are copied, so the caller may reuse its buffer.</summary>
    /// <exception cref="WireException">The bytes are not exactly one message.</exception>
    public static Message Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        Kind kind = (Kind)reader.Byte();
        MemberId from = new(reader.UInt64());
        MemberId to = new(reader.UInt64());
        long term = NotNegative(reader.Int64());
        Message message = kind switch
        {
            <= Kind.TimeoutNow => DecodeElection(ref reader, kind, from, to, term),
            <= Kind.StateReport => DecodeReplication(ref reader, kind, from, to, term),
            _ => DecodeRead(ref reader, kind, from, to, term),
        };
        reader.End();
        return message;
    }

    private static void EncodeHeartbeat(WireWriter writer, Heartbeat heartbeat)
    {
        WriteHead(writer, Kind.Heartbeat, heartbeat);
        WriteNumbers(writer, heartbeat.Match, heartbeat.MatchTerm, heartbeat.Commit, heartbeat.LeaderFlushed);
        writer.Int64(heartbeat.Round);
        writer.UInt64(heartbeat.MissingBits);
        writer.Int64(heartbeat.PromiseDuration);
        writer.Bool(heartbeat.Plan is not null);
        if (heartbeat.Plan is { } plan)
        {
            writer.UInt64(plan.Predecessors);
            writer.Int64(plan.FalseSilence);
        }
    }

    private static void EncodeHeartbeatResponse(WireWriter writer, HeartbeatResponse response)
    {
        WriteHead(writer, Kind.HeartbeatResponse, response);
        writer.Int64(response.Round);
        writer.Bool(response.LacksState);
        writer.UInt64(response.ConnectedBits);
        writer.Int64(response.PromiseDuration);
        writer.Bool(response.Report is not null);
        if (response.Report is { } report)
        {
            WriteNumbers(writer, report.SuspicionTimeout, report.RoundTrip);
        }
    }

    private static void EncodeElection(WireWriter writer, Message message)
    {
        switch (message)
        {
            case PreVoteRequest request:
                WriteHead(writer, Kind.PreVoteRequest, request);
                WriteNumbers(writer, request.LastIndex, request.LastTerm, request.StalledFor);
                break;
            case PreVoteResponse response:
                WriteHead(writer, Kind.PreVoteResponse, response);
                writer.Bool(response.IsGranted);
                break;
            case VoteRequest request:
                WriteHead(writer, Kind.VoteRequest, request);
                WriteNumbers(writer, request.LastIndex, request.LastTerm);
                writer.Bool(request.IsTransfer);
                break;
            case VoteResponse response:
                WriteHead(writer, Kind.VoteResponse, response);
                WriteNumbers(writer, response.LastIndex, response.LastTerm);
                writer.Bool(response.IsGranted);
                break;
            case TimeoutNow:
                WriteHead(writer, Kind.TimeoutNow, message);
                break;
            default:
                throw NoEncoding(message);
        }
    }

    private static void EncodeRead(WireWriter writer, ReadMessage message)
    {
        switch (message)
        {
            case ReadIndexRequest request:
                WriteHead(writer, Kind.ReadIndexRequest, request);
                writer.UInt64(request.RequestId);
                break;
            case ReadIndexResponse response:
                WriteHead(writer, Kind.ReadIndexResponse, response);
                writer.UInt64(response.RequestId);
                writer.Int64(response.ReadIndex);
                break;
            case ReadLeaseRequest request:
                WriteHead(writer, Kind.ReadLeaseRequest, request);
                WriteNumbers(writer, request.AskedAt, request.Received);
                break;
            case ReadLeaseGrant grant:
                WriteHead(writer, Kind.ReadLeaseGrant, grant);
                WriteNumbers(writer, grant.AskedAt, grant.Duration, grant.MinReadIndex);
                break;
            case ReadLeaseReceipt receipt:
                WriteHead(writer, Kind.ReadLeaseReceipt, receipt);
                writer.Int64(receipt.Received);
                break;
            case ReadLeaseRecall:
                WriteHead(writer, Kind.ReadLeaseRecall, message);
                break;
            case ReadLeaseRelease release:
                WriteHead(writer, Kind.ReadLeaseRelease, release);
                writer.Int64(release.AskedAt);
                break;
            default:
                throw NoEncoding(message);
        }

        writer.UInt64(message.Incarnation);
    }

    private static Message DecodeElection(ref WireReader reader, Kind kind, MemberId from, MemberId to, long term) =>
        kind switch
        {
            Kind.PreVoteRequest => new PreVoteRequest(from, to, term)
            {
                LastIndex = reader.Int64(),
                LastTerm = reader.Int64(),
                StalledFor = reader.Int64(),
            },
            Kind.PreVoteResponse => new PreVoteResponse(from, to, term) { IsGranted = reader.Bool() },
            Kind.VoteRequest => new VoteRequest(from, to, term)
            {
                LastIndex = reader.Int64(),
                LastTerm = reader.Int64(),
                IsTransfer = reader.Bool(),
            },
            Kind.VoteResponse => new VoteResponse(from, to, term)
            {
                LastIndex = reader.Int64(),
                LastTerm = reader.Int64(),
                IsGranted = reader.Bool(),
            },
            Kind.TimeoutNow => new TimeoutNow(from, to, term),
            _ => throw UnknownKind(kind),
        };

    private static Message DecodeReplication(ref WireReader reader, Kind kind, MemberId from, MemberId to, long term) =>
        kind switch
        {
            Kind.AppendRequest => DecodeAppend(ref reader, from, to, term),
            Kind.AppendAccepted => new AppendAccepted(from, to, term)
            {
                Match = reader.Int64(),
                Round = reader.Int64(),
            },
            Kind.AppendRefused => new AppendRefused(from, to, term)
            {
                PreviousIndex = reader.Int64(),
                HintIndex = reader.Int64(),
                HintTerm = reader.Int64(),
                Round = reader.Int64(),
            },
            Kind.Heartbeat => new Heartbeat(from, to, term)
            {
                Match = reader.Int64(),
                MatchTerm = reader.Int64(),
                Commit = reader.Int64(),
                LeaderFlushed = reader.Int64(),
                Round = reader.Int64(),
                MissingBits = reader.UInt64(),
                PromiseDuration = PromiseDuration(reader.Int64()),
                Plan = reader.Bool() ? new FailoverPlan(reader.UInt64(), NotNegative(reader.Int64())) : null,
            },
            Kind.HeartbeatResponse => new HeartbeatResponse(from, to, term)
            {
                Round = reader.Int64(),
                LacksState = reader.Bool(),
                ConnectedBits = reader.UInt64(),
                PromiseDuration = PromiseDuration(reader.Int64()),
                Report = reader.Bool()
                    ? new FailoverReport(NotNegative(reader.Int64()), NotNegative(reader.Int64()))
                    : null,
            },
            Kind.SnapshotNeeded => new SnapshotNeeded(from, to, term)
            {
                MinIndex = reader.Int64(),
                MinIndexTerm = reader.Int64(),
                Commit = reader.Int64(),
            },
            Kind.StateReport => new StateReport(from, to, term)
            {
                Index = reader.Int64(),
                Hash = new UInt128(reader.UInt64(), reader.UInt64()),
                Version = reader.Text(),
            },
            _ => throw UnknownKind(kind),
        };

    private static AppendRequest DecodeAppend(ref WireReader reader, MemberId from, MemberId to, long term)
    {
        long previousIndex = reader.Int64();
        return new AppendRequest(from, to, term)
        {
            PreviousIndex = previousIndex,
            PreviousTerm = reader.Int64(),
            Commit = reader.Int64(),
            LeaderFlushed = reader.Int64(),
            Round = reader.Int64(),
            CounterBits = reader.UInt64(),
            Entries = EntryListCodec.Decode(ref reader, previousIndex),
        };
    }

    private static ReadMessage DecodeRead(ref WireReader reader, Kind kind, MemberId from, MemberId to, long term) =>
        kind switch
        {
            Kind.ReadIndexRequest => new ReadIndexRequest(from, to, term)
            {
                RequestId = reader.UInt64(),
                Incarnation = reader.UInt64(),
            },
            Kind.ReadIndexResponse => new ReadIndexResponse(from, to, term)
            {
                RequestId = reader.UInt64(),
                ReadIndex = reader.Int64(),
                Incarnation = reader.UInt64(),
            },
            Kind.ReadLeaseRequest => new ReadLeaseRequest(from, to, term)
            {
                AskedAt = reader.Int64(),
                Received = reader.Int64(),
                Incarnation = reader.UInt64(),
            },
            Kind.ReadLeaseGrant => new ReadLeaseGrant(from, to, term)
            {
                AskedAt = reader.Int64(),
                Duration = reader.Int64(),
                MinReadIndex = reader.Int64(),
                Incarnation = reader.UInt64(),
            },
            Kind.ReadLeaseReceipt => new ReadLeaseReceipt(from, to, term)
            {
                Received = reader.Int64(),
                Incarnation = reader.UInt64(),
            },
            Kind.ReadLeaseRecall => new ReadLeaseRecall(from, to, term) { Incarnation = reader.UInt64() },
            Kind.ReadLeaseRelease => new ReadLeaseRelease(from, to, term)
            {
                AskedAt = reader.Int64(),
                Incarnation = reader.UInt64(),
            },
            _ => throw UnknownKind(kind),
        };

    private static void WriteHead(WireWriter writer, Kind kind, Message message)
    {
        writer.Byte((byte)kind);
        writer.UInt64(message.From.Value);
        writer.UInt64(message.To.Value);
        writer.Int64(message.Term);
    }

    private static void WriteNumbers(WireWriter writer, params ReadOnlySpan<long> numbers)
    {
        foreach (long number in numbers)
        {
            writer.Int64(number);
        }
    }

    /// <summary>
    /// Returns the decoded duration of a promise to elect no other leader. It throws if that is negative or longer than
    /// any read lease, because such a promise would keep this member from voting.
    /// </summary>
    private static long PromiseDuration(long nanoseconds) =>
        nanoseconds >= 0 && nanoseconds <= Model.ClusterSettings.LongestReadLease.Ticks * 100
            ? nanoseconds
            : throw new WireException($"a promise of {nanoseconds} ns");

    private static long NotNegative(long value) =>
        value >= 0 ? value : throw new WireException($"{value} where a term or a time belongs");

    private static WireException UnknownKind(Kind kind) => new($"unknown message kind {(byte)kind}");

    private static ArgumentException NoEncoding(Message message) =>
        new($"{message.GetType().Name} has no encoding", nameof(message));
}
