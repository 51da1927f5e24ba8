using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

internal sealed record PutOutput(long Revision, PairOutput? Previous) : IJsonOutput;

internal sealed record DeleteOutput(long Revision, long Deleted, IEnumerable<PairOutput>? Previous) : IJsonOutput;

internal sealed record RangeOutput(long Revision, long Count, bool More, IEnumerable<PairOutput> Kvs) : IJsonOutput;

internal sealed record CountOutput(long Count) : IJsonOutput;

internal sealed record TxnOutput(long Revision, bool Succeeded, IEnumerable<OperationOutput> Responses) : IJsonOutput;

internal sealed record OperationOutput(
    string Operation,
    long? Count = null,
    bool? More = null,
    IEnumerable<PairOutput>? Kvs = null,
    long? Deleted = null
)
{
    public static OperationOutput Of(RequestOp request, ResponseOp response) =>
        response switch
        {
            { ResponseRange: { } range } => new(
                "get",
                range.Count,
                range.More,
                range.Kvs.Select(pair => PairOutput.Of(pair, request.RequestRange.KeysOnly))
            ),
            { ResponseDeleteRange: { } delete } => new("del", Deleted: delete.Deleted),
            _ => new("put"),
        };
}
