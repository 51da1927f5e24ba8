namespace Loom.Jobs;

/// <summary>What a person has decided about a handler or a step whose outcome is unknown.</summary>
internal enum JobVerdict
{
    None = 0,

    /// <summary>It has not done its work, and runs again.</summary>
    Repeat = 1,

    /// <summary>It has done its work, and counts as finished.</summary>
    Confirm = 2,
}
