namespace Loom.Administration;

/// <summary>The result of raising or disarming an alarm.</summary>
/// <param name="Revision">The current revision of the store. A change of an alarm does not raise it.</param>
/// <param name="Alarm">The alarm that is now active or, after a disarm, the one that was active. It is null if there
/// was no alarm to disarm.</param>
internal sealed record AlarmResult(Revision Revision, Alarm? Alarm);
