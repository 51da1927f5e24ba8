using System.Text;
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

    /// <summary>The datacenter of the server that the client calls now.</summary>
    public static async Task<string> DatacenterOfServerAsync(LoomClient client)
    {
        await client.GetInfoAsync();
        return client.Calls.Core.Servers.Server?.Hello.Datacenter ?? "";
    }
}
