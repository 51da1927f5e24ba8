namespace Loom.Scenarios.Drills;

/// <summary>Stands for an application under a supervisor: a client that has ended is replaced by a new one.</summary>
internal sealed class SupervisedClient(Func<LoomClient> start) : IAsyncDisposable
{
    private readonly Lock gate = new();
    private readonly Stack<LoomClient> lives = new([start()]);

    public LoomClient Current
    {
        get
        {
            lock (gate)
            {
                if (((ILoomStore)lives.Peek()).History.HasEnded)
                {
                    lives.Push(start());
                }

                return lives.Peek();
            }
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(lives.Select(life => life.DisposeAsync().AsTask()));
}
