using Loom.Server.Cli;
using Loom.Server.Hosting;

namespace Loom.TestNodes;

/// <summary>One run of <c>loom serve</c> in the test's process. Disposing of it stops the node.</summary>
internal sealed class ServeRun : IAsyncDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly SharedText error = new();

    public ServeRun(string[] flags)
    {
        ExitCode = Task.Run(() =>
            ServeCommand.RunAsync(
                flags,
                new Dictionary<string, string>(),
                TextWriter.Null,
                error.Writer,
                StoreOpening.OpenAsync,
                stop.Token
            )
        );
    }

    /// <summary>Completes when the node has stopped.</summary>
    public Task<int> ExitCode { get; }

    /// <summary>What the node has written to standard error so far.</summary>
    public string Error => error.Read();

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await ExitCode.WaitAsync(TimeSpan.FromSeconds(60));
        stop.Dispose();
    }
}
