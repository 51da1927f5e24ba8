using System.Reflection;
using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>Messages between members and observers. Their fields have different values, so that a swap shows.</summary>
internal static class GoldenPeerMessages
{
    private static readonly MemberId East = new(1);
    private static readonly MemberId West = new(2);
    private static readonly byte[] Body = [0xCA, 0xFE];
    private static readonly Entry[] Entries = [new(11, 12, EntryKind.Command, 13, Body)];
    private static readonly Member[] Members =
    [
        new(East, 21, "east1", "east", MemberRole.Voter, ["http://east:2380"], []),
    ];

    private delegate T Decoder<T>(ReadOnlySpan<byte> bytes);

    /// <summary>Returns a line for each message, with its name and its bytes.</summary>
    public static string[] Lines() =>
        [
            .. typeof(Message)
                .Assembly.GetTypes()
                .Where(type => type.IsSubclassOf(typeof(Message)) && !type.IsAbstract)
                .Select(type =>
                    Line(
                        Fill((Message)Activator.CreateInstance(type, East, West, 0L)!),
                        MessageCodec.Encode,
                        MessageCodec.Decode
                    )
                ),
            Line<ForwardMessage>(
                new ForwardProposals(East, West, [new(3, EntryKind.Command, Body)]),
                ForwardCodec.Encode,
                ForwardCodec.Decode
            ),
            Line<ForwardMessage>(
                new ForwardReceipts(East, West, [new(3, ProposalRefusal.None, 4, 5)]),
                ForwardCodec.Encode,
                ForwardCodec.Decode
            ),
            Line(Hello(), (writer, hello) => hello.Encode(writer), DecodeHello),
            Line(new Pong(1, 2, 3, 4, 5), Pong.Encode, Pong.Decode),
            Line(
                new Subscription(1, 2, new(3, 4, 5, 6), new(3, 7, 8, 9), new(3, [10])),
                FeedCodec.Encode,
                FeedCodec.DecodeSubscription
            ),
            Line(new FeedBatch(Entries, 3, new(4, East, 5, 6)), FeedCodec.Encode, FeedCodec.DecodeBatch),
            Line(new AppliedReport(1, 2), FeedCodec.Encode, FeedCodec.DecodeReport),
            Line(new ReadRound(2, true), FeedCodec.Encode, FeedCodec.DecodeRound),
            Line(new ReadResponse(1, 2), FeedCodec.Encode, FeedCodec.DecodeResponse),
            Line(new SnapshotRequest(1, 2, new(3, 4, 5, Body)), TransferCodec.Encode, TransferCodec.DecodeRequest),
            Line(new SnapshotRefusal(RefusalReason.Busy, "why", 2), TransferCodec.Encode, TransferCodec.DecodeRefusal),
            Line(new SnapshotOffer(1, Body) { Memory = new(5, 4, 3) }, TransferCodec.Encode, TransferCodec.DecodeOffer),
            Line(new SnapshotEnd(1, 2, 3), TransferCodec.Encode, TransferCodec.DecodeEnd),
            FrameLine(),
            $"PeerBuild {new PeerBuild("1.2.3", [4, 5]).ToItem()}",
            .. Enumerable.Range(FeatureLevel.Second, FeatureLevel.Latest - FeatureLevel.First).Select(FingerprintLine),
            .. Numbers<FrameKind>(),
            .. Numbers<ChannelKind>(),
            .. Numbers<HelloVerdict>(),
            .. Numbers<ProposalRefusal>(),
            .. Numbers<RefusalReason>(),
        ];

    /// <summary>Returns the line with which a release freezes the fingerprint of a feature level.</summary>
    public static string FingerprintLine(int level) => $"FeatureLevel.{level} {FeatureLevel.FingerprintOf(level):x16}";

    public static IEnumerable<string> Numbers<T>()
        where T : struct, Enum => Enum.GetValues<T>().Select(value => $"{typeof(T).Name}.{value} {value:D}");

    private static string Line<T>(T message, Action<WireWriter, T> encode, Decoder<T> decode)
        where T : notnull
    {
        WireWriter sent = new();
        encode(sent, message);
        WireWriter again = new();
        encode(again, decode(sent.Written));
        Assert.That(again.Written.ToArray(), Is.EqualTo(sent.Written.ToArray()), $"{message} reads back");
        return $"{message.GetType().Name} {Convert.ToHexString(sent.Written)}";
    }

    private static string FrameLine()
    {
        byte[] frame = [.. new byte[Frame.HeaderSize], .. Body];
        Frame.Seal(frame, FrameKind.Message);
        return $"Frame {Convert.ToHexString(frame)}";
    }

    private static PeerHello Hello() =>
        Fill(
            new PeerHello
            {
                Channel = ChannelKind.Control,
                Initial = Members,
                Current = new(PlacementGoal.Majority, Members, []),
                PeerUrls = ["http://east:2380"],
                ClientUrls = ["http://east:2379"],
                Settings = ["history=1h"],
                Earlier = [31],
                Replaced = [new(32, 33)],
            }
        );

    private static PeerHello DecodeHello(ReadOnlySpan<byte> bytes)
    {
        WireReader reader = new(bytes);
        return PeerHello.Decode(ref reader);
    }

    /// <summary>Gives each simple property a value that depends only on its name.</summary>
    private static T Fill<T>(T message)
        where T : class
    {
        foreach (PropertyInfo property in message.GetType().GetProperties())
        {
            ushort number = (ushort)property.Name.Aggregate(0, (sum, letter) => (31 * sum) + letter);
            object? value = property.PropertyType.Name switch
            {
                nameof(Int64) => (long)number,
                nameof(UInt64) => (ulong)number,
                nameof(UInt128) => (UInt128)number,
                nameof(Boolean) => true,
                nameof(String) => property.Name,
                nameof(MemberId) => new MemberId(number),
                nameof(FailoverPlan) => new FailoverPlan(41, 42),
                nameof(FailoverReport) => new FailoverReport(43, 44),
                _ => property.Name == nameof(AppendRequest.Entries) ? Entries : property.GetValue(message),
            };
            property.SetValue(message, value);
        }

        return message;
    }
}
