using Google.Protobuf;
using Google.Protobuf.Reflection;
using Loom.Client.Protos;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Scenarios.Processes;
using Loom.TestSupport;

namespace Loom.Scenarios.Versions;

/// <summary>What clients and servers say to each other: the schema of their messages, and a recorded conversation.</summary>
internal static class GoldenClientMessages
{
    private static readonly byte[] Key = [.. "key"u8];

    /// <summary>Returns a line for each method, field and error code.</summary>
    public static string[] Schema()
    {
        FileDescriptor[] files =
        [
            .. typeof(LoomClient)
                .Assembly.GetTypes()
                .Select(type =>
                    type.Name.EndsWith("Reflection", StringComparison.Ordinal)
                        ? type.GetProperty("Descriptor")?.GetValue(null)
                        : null
                )
                .OfType<FileDescriptor>()
                .Where(file => file.Package == "loom.v1"),
        ];
        return
        [
            .. files
                .SelectMany(file => file.Services)
                .SelectMany(service => service.Methods)
                .Select(method => $"{method.FullName}({method.InputType.FullName}) {method.OutputType.FullName}"),
            .. files
                .SelectMany(file => file.MessageTypes)
                .SelectMany(message => message.Fields.InFieldNumberOrder())
                .Select(one => $"{one.FullName} {one.FieldNumber} {one.FieldType}{(one.IsRepeated ? "[]" : "")}"),
            .. GoldenPeerMessages.Numbers<LoomErrorCode>(),
        ];
    }

    /// <summary>Returns a line for each request of the conversation, with its method and its bytes.</summary>
    public static IEnumerable<string> Requests()
    {
        byte[] record = [.. new MapKeys("notes").Record(Key)];
        RangeOperation read = new(new RangeQuery(KeyRange.Prefix("k")) { Limit = 5 });
        Compare unchanged = new(KeyRange.Single(Key), CompareTarget.Mod, CompareOperator.Equal, 2);
        Transaction swap = new(
            [unchanged],
            [new PutOperation(Key, "2"u8.ToArray()) { IncludePrevious = true }],
            [read]
        );
        Operation[] operations =
        [
            new PutOperation(Key, "1"u8.ToArray()),
            new NestedOperation(swap),
            new NestedOperation(swap),
            read,
            new NestedOperation(new([], [RawIndexes.OfTags("notes", "tags")], [])),
            RawIndexes.Tagged(record, tags: 2),
            new RangeOperation(new RangeQuery(KeyRange.Single(record)) { KeysOnly = true }),
            new DeleteOperation(KeyRange.Single(Key)) { IncludePrevious = true },
            new RangeOperation(read.Query with { Revision = new Revision(2) }),
        ];
        foreach (Operation operation in operations)
        {
            ByteString bytes = ByteString.CopyFrom(OperationWriter.Encode(operation).Span);
            yield return operation is RangeOperation
                ? $"Read {Hex(new ReadRequest { Operation = bytes })}"
                : $"Write {Hex(new WriteRequest { Write = new() { Operation = bytes } })}";
        }
    }

    /// <summary>Sends the requests of these lines to a new node, and returns them with the bytes of its responses.</summary>
    public static async Task<List<string>> ReplayAsync(IEnumerable<string> lines)
    {
        using ProcessCluster cluster = await new ProcessCluster(["east"]).ServeAsync();
        Data.DataClient server = new(cluster.Members[0].Channel);
        List<string> calls = [];
        foreach (string[] words in lines.Select(line => line.Split(' ')))
        {
            byte[] request = Convert.FromHexString(words[1]);
            IMessage response =
                words[0] == "Read"
                    ? await server.ReadAsync(ReadRequest.Parser.ParseFrom(request))
                    : await server.WriteAsync(WriteRequest.Parser.ParseFrom(request));
            calls.Add($"{words[0]} {words[1]} {Hex(response)}");
        }

        return calls;
    }

    private static string Hex(IMessage message) => Convert.ToHexString(message.ToByteArray());
}
