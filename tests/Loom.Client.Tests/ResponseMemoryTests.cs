using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Clients;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.TestNodes;
using Microsoft.AspNetCore.Http;

namespace Loom.Client.Tests;

/// <summary>Goal: a response that is read before it takes its memory still counts towards the memory for all responses.</summary>
internal sealed class ResponseMemoryTests
{
    private const int Keys = 10;
    private const int ValueBytes = 30_000;

    [Test]
    public async Task Responses_that_are_not_sent_yet_use_up_the_budget([Values] bool isMultiGet)
    {
        await using TestNode node = await TestNode.StartAsync();
        string[] keys = [.. Enumerable.Range(0, Keys).Select(i => $"large/{i}")];
        await Task.WhenAll(keys.Select(key => node.Store.PutAsync(key, new byte[ValueBytes])));
        ReadRequest request = OperationRequests.Read(
            isMultiGet
                ? new NestedOperation(new([], [.. keys.Select(key => new RangeOperation(KeyRange.Single(key)))], []))
                : new RangeOperation(KeyRange.Prefix("large/"))
        );

        // A connection may hold half of the budget, which is one such response.
        ResponseBudget budget = new(2 << 20, timeout: TimeSpan.Zero);
        DataOperations operations = new(budget);
        await ReadAsync();

        Assert.That(budget.Taken, Is.GreaterThanOrEqualTo(2 * Keys * ValueBytes));
        RpcException refusal = (await Assert.CatchAsync<RpcException>(ReadAsync))!;
        Assert.That(CallMetadata.ErrorOf(refusal)!.Code, Is.EqualTo(LoomErrorCode.Overloaded));

        Task ReadAsync() =>
            operations.ReadAsync(
                node.Store,
                request,
                new ShortCall(new DefaultHttpContext { Connection = { Id = "one" } }, PostFormat.Read)
            );
    }
}
