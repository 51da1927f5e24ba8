using Loom.Raft;

namespace Loom.Administration;

/// <summary>An alarm of a member: replicated, so that every member refuses alike.</summary>
/// <param name="Kind">What it says.</param>
/// <param name="Member">Id of the member that it is about.</param>
/// <param name="IsAutomatic">The member raised it by itself, and it is cleared by itself when its cause is gone. One
/// that was raised by a call stays until a call disarms it.</param>
public readonly record struct Alarm(AlarmKind Kind, MemberId Member, bool IsAutomatic = false);
