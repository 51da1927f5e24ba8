namespace Loom.Testing.Clock;

/// <summary>A moment of the test's clock at which something of one process is due: a timer, or a brake.</summary>
internal abstract class Alarm(ProcessTime process)
{
    public ProcessTime Process => process;

    /// <summary>Ticks since the start. Only its <see cref="AlarmQueue{T}"/> sets it.</summary>
    public long Due { get; set; }

    /// <summary>Alarms of the same moment come in the order in which they were set.</summary>
    public long Order { get; set; }
}
