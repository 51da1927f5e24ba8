namespace Loom.Administration;

/// <summary>Result of raising or disarming an alarm.</summary>
/// <param name="Revision">The current revision: alarms add none.</param>
/// <param name="Alarm">The alarm as it is active now; of a disarming the one that was active. Null: there was none to
/// disarm.</param>
internal sealed record AlarmResult(Revision Revision, Alarm? Alarm);
