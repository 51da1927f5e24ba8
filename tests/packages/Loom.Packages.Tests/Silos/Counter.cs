namespace Loom.Packages.Tests.Silos;

public interface ICounter : IGrainWithStringKey
{
    /// <summary>Counts up to a number and stores that, so a call may be repeated. Returns the count before.</summary>
    Task<int> RaiseAsync(int to);

    Task<SiloAddress> WhereAsync();

    Task StoreTextAsync(int length);
}

[GenerateSerializer]
public sealed class CounterState
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public string Text { get; set; } = "";
}

public sealed class Counter([PersistentState("count")] IPersistentState<CounterState> state, ILocalSiloDetails silo)
    : Grain,
        ICounter
{
    public async Task<int> RaiseAsync(int to)
    {
        int before = state.State.Count;
        state.State.Count = Math.Max(before, to);
        await state.WriteStateAsync();
        return before;
    }

    public Task<SiloAddress> WhereAsync() => Task.FromResult(silo.SiloAddress);

    public Task StoreTextAsync(int length)
    {
        state.State.Text = new string('x', length);
        return state.WriteStateAsync();
    }
}
