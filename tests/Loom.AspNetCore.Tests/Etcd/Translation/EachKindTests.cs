using Google.Protobuf;
using Google.Protobuf.Reflection;
using Loom.Core.Model;
using Loom.Etcd.Translation;
using Loom.TestSupport;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Etcd.Translation;

/// <summary>Each kind of operation, answer, event and alarm has its words in etcd's API; a new kind is covered by itself.</summary>
[TestFixture]
internal sealed class EachKindTests
{
    [Test]
    public void Operations_arrive()
    {
        Wire.TxnRequest request = new();
        foreach (FieldDescriptor field in Wire.RequestOp.Descriptor.Oneofs[0].Fields)
        {
            IMessage body = field.MessageType.Parser.ParseFrom(ByteString.Empty);
            body.Descriptor.FindFieldByName("key")?.Accessor.SetValue(body, ByteString.CopyFromUtf8("k"));
            Wire.RequestOp operation = new();
            field.Accessor.SetValue(operation, body);
            request.Success.Add(operation);
        }

        // etcd has no operation that aborts a transaction, or that changes an index.
        Assert.That(
            RequestTranslation.Txn(request, 128).Success.Select(operation => operation.GetType()),
            Is.EquivalentTo(
                Kinds
                    .Of(typeof(Operation))
                    .Where(operation => operation is not (ConflictOperation or IndexOperation))
                    .Select(operation => operation.GetType())
            )
        );
    }

    [Test]
    public void Answers_leave()
    {
        OperationResult[] responses = [.. Kinds.Of(typeof(OperationResult)).Cast<OperationResult>()];
        Wire.TxnRequest request = new();
        request.Success.AddRange(responses.Select(_ => new Wire.RequestOp { RequestTxn = new Wire.TxnRequest() }));
        Wire.TxnResponse response = ResponseTranslation.Txn(
            request,
            new TransactionResult
            {
                Revision = new Revision(1),
                Succeeded = true,
                Results = responses,
            },
            new Wire.ResponseHeader()
        );
        Assert.That(response.Responses.Select(result => result.ResponseCase), Is.Unique);
    }

    [Test]
    public void Events_and_alarms_leave()
    {
        KeyValue pair = new("a"u8.ToArray(), default, new Revision(1), new Revision(1), 1, LeaseId.None);
        WatchEvent[] events = [.. Enum.GetValues<WatchEventKind>().Select(kind => new WatchEvent(kind, pair))];
        Wire.WatchResponse response = new();
        WatchTranslation.Fill(response, events, 0, events.Length);
        Assert.That(response.Events.Select(change => change.Type), Is.Unique);
        foreach (AlarmKind kind in Enum.GetValues<AlarmKind>())
        {
            Wire.AlarmMember[] shown = [.. AlarmTranslation.All([new Alarm(kind, new MemberId(1), false)])];
            Assert.That(shown, Has.Length.EqualTo(kind == AlarmKind.LostWrites ? 0 : 1), $"{kind}");
            Assert.That(shown.Select(one => one.Alarm), Has.None.EqualTo(Wire.AlarmType.None));
        }
    }
}
