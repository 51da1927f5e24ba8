using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>A store whose writes a test can hold up, so that all later callers wait together.</summary>
internal abstract class HotKeyFixture
{
    private ImmediateNode node = null!;

    protected LoomStore Store { get; private set; }

    protected ImmediateNode Node => node;

    protected TaskCompletionSource Held { get; private set; } = new();

    [SetUp]
    public void Open() => Store = ImmediateNode.OpenStore(out node);

    [TearDown]
    public async Task CloseAsync() => await Store.DisposeAsync();

    protected Task<int> Increment(CancellationToken token = default) =>
        Store.UpdateAsync<int>("n", old => old + 1, token);

    /// <summary>Another process makes this write again before each commit, as long as it wants to.</summary>
    protected async Task CompeteAsync(Func<Task> write, Func<bool> wants)
    {
        byte[] rival = [];
        Node.Applied = payload => rival = payload.ToArray();
        await write();
        Node.Applied = null;
        Node.Delay = BeforeAsync;

        async Task BeforeAsync()
        {
            Node.Delay = null;
            await (wants() ? Node.ProposeAsync(rival).AsTask() : Task.CompletedTask);
            Node.Delay = BeforeAsync;
        }
    }

    /// <summary>Writes are applied when the test says so. Returns the entries so far.</summary>
    protected long Hold(Action? sent = null)
    {
        Held = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Node.Delay = () =>
        {
            sent?.Invoke();
            return Held.Task;
        };
        return Node.Proposals;
    }
}
