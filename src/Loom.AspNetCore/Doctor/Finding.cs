namespace Loom.AspNetCore.Doctor;

/// <summary>How urgent a finding is. The most severe finding decides the exit code of <c>loom doctor</c>.</summary>
internal enum Severity
{
    /// <summary>Good to know, and often intended. The exit code stays 0.</summary>
    Note,

    /// <summary>The cluster works, and an operator should act soon.</summary>
    Warning,

    /// <summary>Calls fail now, or one more failure stops the cluster.</summary>
    Critical,
}

/// <summary>One kind of problem that the doctor looks for.</summary>
/// <param name="Code">Its name, such as <c>disk-low</c>. Never change or reuse one, because monitoring depends on
/// it.</param>
/// <param name="Title">What is wrong, in a few words.</param>
/// <param name="Cause">When it is found and why it matters, in whole sentences.</param>
/// <param name="Fix">What to do, in whole sentences.</param>
internal sealed record Check(string Code, string Title, string Cause, string Fix)
{
    public Finding Note(string seen, params string[] members) => new(this, Severity.Note, seen, members);

    public Finding Warning(string seen, params string[] members) => new(this, Severity.Warning, seen, members);

    public Finding Critical(string seen, params string[] members) => new(this, Severity.Critical, seen, members);

    public Finding CriticalIf(bool isCritical, string seen, params string[] members) =>
        new(this, isCritical ? Severity.Critical : Severity.Warning, seen, members);
}

/// <summary>A problem that the doctor has found in a cluster.</summary>
/// <param name="Check">The kind of problem, with its code and its fix.</param>
/// <param name="Severity">How urgent it is.</param>
/// <param name="Seen">What was seen, with the figures, in whole sentences.</param>
/// <param name="Members">The names of the members that it is about. It is empty if the finding is about the whole
/// cluster or an endpoint.</param>
internal sealed record Finding(Check Check, Severity Severity, string Seen, IReadOnlyList<string> Members);
