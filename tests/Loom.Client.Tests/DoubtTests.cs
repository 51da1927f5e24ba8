using Loom.Client.Connections;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>
/// Goal: a write that may have been applied never fails with the code of a refusal. Callers act on such a code, as the
/// docstrings tell them to. Method: the server drops the response, and then refuses the repeat.
/// </summary>
[Category(Tier.Slow)]
internal sealed class DoubtTests
{
    [Test]
    public async Task A_job_that_was_cancelled_just_before_the_store_was_full_is_not_called_unchanged()
    {
        await using TestServer server = await new TestServer().StartAsync();
        await using LoomClient client = server.Connect();
        JobQueue jobs = new(client, "mail");
        string id = await jobs.EnqueueAsync(Bytes("ann"), new() { Kind = "welcome" });
        server.BeforeLoss = async () => await server.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, server.Id);

        await Assert.ThatAsync(
            async () => await jobs.CancelAsync(id),
            Fails<OutcomeUnknownException>(LoomErrorCode.DeadlineExceeded, WriteOutcome.Unknown)
                .And.InnerException.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.NoSpace)
        );
    }

    /// <summary>The response may come from the cluster that a restore has replaced, so it proves nothing (rule H2).</summary>
    [Test]
    public async Task A_response_that_arrives_after_the_client_has_ended_is_withheld(
        [Values] bool writes,
        [Values(1, 2)] int callsInRequest
    )
    {
        await using TestServer server = await new TestServer().StartAsync();
        await using LoomClient client = server.Connect();
        await client.PutAsync("a", "1");
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Gate = gate.Task;
        int requests = server.Calls;
        Task[] calls = callsInRequest == 1 ? [CallAsync()] : Together<Task[]>(client, () => [CallAsync(), CallAsync()]);
        await Wait.UntilAsync(() => server.Calls > requests);

        // The end also closes the connection, by a callback. This newer one runs first, so that the response can pass.
        ClientHistory history = client.Calls.Shared.Servers.History;
        history.Ended.Register(() => SpinWait.SpinUntil(() => calls.All(call => call.IsCompleted), Wait.Timeout));
        history.End("The cluster was replaced");
        gate.SetResult();

        foreach (Task call in calls)
        {
            await Assert.ThatAsync(
                () => call,
                writes
                    ? Fails<OutcomeUnknownException>(LoomErrorCode.NewEpoch, WriteOutcome.Unknown)
                    : ErrorCode.IsThrown(LoomErrorCode.NewEpoch)
            );
        }

        Task CallAsync() => writes ? client.PutAsync("a", "2") : client.GetAsync("a").AsTask();
    }
}
