namespace Loom.Testing.Clock;

/// <summary>A set of alarms, sorted by their due times. The caller must hold the clock's lock.</summary>
internal sealed class AlarmQueue<T>
    where T : DueEvent
{
    private readonly SortedSet<T> alarms = new(
        Comparer<T>.Create(static (x, y) => (x.Due, x.Order).CompareTo((y.Due, y.Order)))
    );
    private long order;

    /// <summary>The earliest alarm of a process that is not paused, or null if there is none.</summary>
    public T? Next =>
        alarms.Min is { Process.IsPaused: true }
            ? alarms.FirstOrDefault(static alarm => !alarm.Process.IsPaused)
            : alarms.Min;

    public long NextDue => Next?.Due ?? long.MaxValue;

    public void Set(T alarm, long due)
    {
        Remove(alarm);
        order++;
        alarm.Due = due;
        alarm.Order = order;
        alarms.Add(alarm);
    }

    public bool Holds(T alarm) => alarms.Contains(alarm);

    public void Remove(T alarm) => alarms.Remove(alarm);
}
