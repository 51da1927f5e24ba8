using System.Text;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.TestSupport;
using NUnit.Framework.Constraints;

namespace Loom.Client.Tests.Support;

/// <summary>Short forms for the tests of this project.</summary>
internal static class Steps
{
    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    /// <summary>The call fails with this code, and says that nothing was applied.</summary>
    public static Task RefusedAsync(LoomErrorCode code, Func<Task> call) =>
        Assert.ThatAsync(() => call(), Fails<LoomException>(code, WriteOutcome.NotApplied));

    public static Constraint Fails<T>(LoomErrorCode code, WriteOutcome outcome)
        where T : LoomException =>
        Throws
            .InstanceOf<T>()
            .With.Property(nameof(LoomException.Code))
            .EqualTo(code)
            .And.Property(nameof(LoomException.Outcome))
            .EqualTo(outcome);

    public static async Task<List<T>> FirstAsync<T>(IAsyncEnumerable<T> items, int count) =>
        await items.Take(count).ToListAsync().AsTask().WaitAsync(Wait.Timeout);

    public static IAsyncEnumerable<WatchEvent> Events(IAsyncEnumerable<WatchBatch> watch) =>
        watch.SelectMany(batch => batch.Events);

    /// <summary>
    /// Starts calls as if the thread pool were busy until the last of them, so that they share as few requests as they can.
    /// The client must have written before, because it needs its server, its login and its session.
    /// </summary>
    public static T Together<T>(LoomClient client, Func<T> start)
    {
        CallBatcher batcher = client.Calls.Shared.Runner.Batcher;
        Action<Action> usual = batcher.Schedule;
        List<Action> sends = [];
        batcher.Schedule = sends.Add;
        try
        {
            // Without another call under way, the first call would go alone.
            using ServerConnection.Waiter other = client.Calls.Shared.Servers.Server!.Wait(requestBytes: 0);
            return start();
        }
        finally
        {
            batcher.Schedule = usual;
            sends.ForEach(usual);
        }
    }

    /// <summary>The datacenter of the server that the client calls now.</summary>
    public static async Task<string> DatacenterOfServerAsync(LoomClient client)
    {
        await client.GetInfoAsync();
        return client.Calls.Shared.Servers.Server?.Hello.Datacenter ?? "";
    }
}
