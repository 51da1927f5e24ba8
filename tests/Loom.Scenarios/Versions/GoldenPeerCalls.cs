using Loom.Raft;
using Loom.Raft.Log;
using Loom.Raft.Proposals;
using Loom.Raft.Rpc;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Loom.Store.Mvcc;
using Loom.Store.Repair;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>What members send to change the members, to copy a snapshot, and to repair a log or a record.</summary>
internal static class GoldenPeerCalls
{
    private static readonly MemberId East = new(1);
    private static readonly MemberId West = new(2);
    private static readonly byte[] Body = [0xCA, 0xFE];

    /// <summary>Returns a line for each message, with its name and its bytes.</summary>
    public static string[] Lines() =>
        [
            Forward("ForwardChange", new ForwardChange(East, West, 3, 4, 5, new(Steps()) { AcceptRisk = "risk" })),
            Forward(
                "ForwardChange.Setting",
                new ForwardChange(East, West, 3, 4, 5, new([]) { Setting = ("name", "value") })
            ),
            Forward(
                "ForwardChangeOutcome",
                new ForwardChangeOutcome(
                    East,
                    West,
                    3,
                    4,
                    new(RaftErrorCode.NoQuorum, MembershipRefusal.NotFound, "why", 5)
                )
            ),
            Written(
                "RpcRequest",
                new RpcRequest("topic", Body, TimeSpan.FromSeconds(3)),
                (writer, one) => one.Encode(writer),
                bytes => RpcRequest.Decode(bytes)
            ),
            Written(
                "RpcResponse",
                new RpcResponse(Body),
                (writer, one) => one.Encode(writer),
                bytes => RpcResponse.Decode(bytes)
            ),
            Written(
                "RpcResponse.Problem",
                RpcResponse.None("why"),
                (writer, one) => one.Encode(writer),
                bytes => RpcResponse.Decode(bytes)
            ),
            Line(
                "WantedEntries",
                new WantedEntries([new(1, 2, 3)], [4]),
                one => one.Encode(),
                bytes => WantedEntries.Decode(bytes)
            ),
            Line(
                "LogCopies",
                new LogCopies(
                    (1, 2),
                    [new(11, 12, EntryKind.Command, 13, Body)],
                    [
                        [3, 4],
                    ]
                ),
                one => one.Encode(),
                bytes => LogCopies.Decode(bytes)
            ),
            Written(
                "SnapshotChunk",
                (Number: 1L, Chunk: new StateChunk((byte[])[2, 3], Body)),
                (writer, one) => TransferCodec.Encode(writer, one.Number, one.Chunk),
                bytes => TransferCodec.DecodeChunk(bytes)
            ),
            Line("SnapshotManifest", Manifest(), SnapshotManifestCodec.Encode, bytes =>
                SnapshotManifestCodec.Decode(bytes)
            ),
            .. RecordCopyLines(),
            $"Topic.LogCopies {LogCopies.Topic}",
            $"Topic.RecordCopies {RecordCopies.Topic}",
            $"Topic.RecordOffer {RecordCopies.OfferTopic}",
            .. GoldenPeerMessages.Numbers<MemberStepKind>(),
            .. GoldenPeerMessages.Numbers<MemberRole>(),
            .. GoldenPeerMessages.Numbers<MembershipRefusal>(),
            .. GoldenPeerMessages.Numbers<RaftErrorCode>(),
        ];

    private static MemberStep[] Steps() =>
        [
            MemberStep.Add(new(6), "north1", "north", MemberRole.Voter, ["http://north:2380"]),
            MemberStep.Promote(new(7)),
            MemberStep.Demote(new(8)),
            MemberStep.Remove(new(9)),
            MemberStep.Update(new(10), ["http://south:2380"]),
        ];

    private static SnapshotManifest Manifest()
    {
        Member member = new(East, 21, "east1", "east", MemberRole.Voter, ["http://east:2380"], []);
        return new(3, 4, West, 9, new(8, 7, (byte[])[5]), new(6, new(PlacementGoal.Majority, [member], [])), Body);
    }

    private static string[] RecordCopyLines()
    {
        byte[] request = RecordCopies.Request([new(1, 2), new(300, 4)]);
        return
        [
            $"RecordCopies.Request {Convert.ToHexString(request)}",
            $"RecordCopies.NoneFound {Convert.ToHexString(RecordCopies.Respond(null, request))}",
            $"RecordCopies.Checksum {RecordChecksum.Of(new RecordKey(1, 2), Body):X8}",
        ];
    }

    private static string Forward(string name, ForwardMessage message) =>
        Written(name, message, ForwardCodec.Encode, bytes => ForwardCodec.Decode(bytes));

    private static string Written<T>(string name, T message, Action<WireWriter, T> encode, Func<byte[], T> decode) =>
        Line(
            name,
            message,
            one =>
            {
                WireWriter writer = new();
                encode(writer, one);
                return writer.Written.ToArray();
            },
            decode
        );

    private static string Line<T>(string name, T message, Func<T, byte[]> encode, Func<byte[], T> decode)
    {
        byte[] sent = encode(message);
        Assert.That(encode(decode(sent)), Is.EqualTo(sent), $"{name} reads back");
        return $"{name} {Convert.ToHexString(sent)}";
    }
}
