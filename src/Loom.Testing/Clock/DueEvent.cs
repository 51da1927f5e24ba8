namespace Loom.Testing.Clock;

/// <summary>
/// Something of one process that is due at a time of the test's clock: a <see cref="TestTimer"/> or a
/// <see cref="ClockBrake"/>.
/// </summary>
internal abstract class DueEvent(ProcessTime process)
{
    public ProcessTime Process => process;

    /// <summary>
    /// When the alarm is due, in ticks since the clock's start. Only its <see cref="AlarmQueue{T}"/> sets this.
    /// </summary>
    public long Due { get; set; }

    /// <summary>
    /// A sequence number, so that alarms with the same due time fire in the order in which they were set.
    /// </summary>
    public long Order { get; set; }
}
