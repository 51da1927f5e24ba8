namespace Loom.Packages.Tests.Silos;

public interface ICounter : IGrainWithStringKey
{
    /// <summary>Counts up to a number and stores that, so a call may be repeated. Returns the count before.</summary>
    Task<int> RaiseAsync(int to);

    Task<SiloAddress> WhereAsync();

    Task StoreTextAsync(int length);

    /// <summary>Registers a reminder that ticks each second.</summary>
    Task<IGrainReminder> RemindAsync();

    /// <summary>How often the reminder has reached this activation.</summary>
    Task<int> TicksAsync();

    /// <summary>Unregisters the grain's reminders. Returns how many are left.</summary>
    Task<int> ForgetAsync();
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
        ICounter,
        IRemindable
{
    private int ticks;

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

    public Task<IGrainReminder> RemindAsync() =>
        this.RegisterOrUpdateReminder("tick", TimeSpan.Zero, TimeSpan.FromSeconds(1));

    public Task<int> TicksAsync() => Task.FromResult(ticks);

    public async Task<int> ForgetAsync()
    {
        foreach (IGrainReminder reminder in await this.GetReminders())
        {
            await this.UnregisterReminder(reminder);
        }

        return (await this.GetReminders()).Count;
    }

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        ticks++;
        return Task.CompletedTask;
    }
}
