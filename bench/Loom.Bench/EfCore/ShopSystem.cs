using Loom.Bench.Cluster;
using Loom.Bench.Wide;

namespace Loom.Bench.EfCore;

/// <summary>Three servers, and the process of <see cref="ShopNode"/> that calls them.</summary>
internal abstract class ShopSystem : IAsyncDisposable
{
    public abstract string Title { get; }

    protected abstract ChildProcess Caller { get; }

    /// <summary>Throws unless two databases answer the page of five queries alike.</summary>
    public static async Task CompareAsync(ShopSystem one, ShopSystem other, CancellationToken token)
    {
        Answer first = await one.AskAsync<Answer>("answer", token);
        Answer second = await other.AskAsync<Answer>("answer", token);
        if (first != second)
        {
            throw new InvalidOperationException($"The answers differ.\n{one.Title}: {first}\n{other.Title}: {second}");
        }
    }

    public abstract ValueTask DisposeAsync();

    public Task<T> AskAsync<T>(string line, CancellationToken token) =>
        NodeCommands.CallAsync<T>(Title, Caller, line, TimeSpan.Zero, token);
}
