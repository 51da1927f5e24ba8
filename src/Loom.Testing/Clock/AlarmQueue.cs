namespace Loom.Testing.Clock;

/// <summary>Alarms by their time. The caller holds the clock's lock.</summary>
internal sealed class AlarmQueue<T>
    where T : Alarm
{
    private readonly SortedSet<T> alarms = new(
        Comparer<T>.Create(static (x, y) => (x.Due, x.Order).CompareTo((y.Due, y.Order)))
    );
    private long order;

    /// <summary>The next alarm of a process that is not paused; null: there is none.</summary>
    public T? Next =>
        alarms.Min is { Process.IsPaused: true }
            ? alarms.FirstOrDefault(static alarm => !alarm.Process.IsPaused)
            : alarms.Min;

    public long NextDue => Next?.Due ?? long.MaxValue;

    public void Set(T alarm, long due)
    {
        Remove(alarm);
        (alarm.Due, alarm.Order) = (due, ++order);
        alarms.Add(alarm);
    }

    public bool Holds(T alarm) => alarms.Contains(alarm);

    public void Remove(T alarm) => alarms.Remove(alarm);
}
