namespace Loom.Administration;

/// <summary>What the change of a setting has done, or would do.</summary>
/// <param name="Before">The value that this member went by.</param>
/// <param name="After">The value of the cluster after the change.</param>
/// <param name="Effect">What follows, in sentences for people. It says which history is dropped, and which writes are
/// refused.</param>
public sealed record SettingChange(string Before, string After, string Effect);
