using System.Globalization;

namespace Loom.Jobs;

/// <summary>What <c>IsVersionAtLeast</c> has answered to one job, for each version. It is thread-safe.</summary>
/// <remarks>
/// A step that moves is guarded twice, at its old and at its new place. With two different answers it would run twice
/// or never. So the first answer holds, and each later entry of the journal carries it (rule J12).
/// </remarks>
internal sealed class VersionAnswers
{
    private readonly Lock gate = new();

    /// <inheritdoc cref="StepRecord.VersionAnswers"/>
    public string? Text { get; private set; }

    /// <summary>Returns the newest version for which these answers have a yes, or 0 if they have none.</summary>
    public static int NewestYes(string? answers) =>
        answers
            ?.Split(' ')
            .Max(answer => int.TryParse(answer, NumberStyles.None, CultureInfo.InvariantCulture, out int yes) ? yes : 0)
        ?? 0;

    /// <summary>Adds the answers that an entry of the journal has.</summary>
    public void Add(string? answers)
    {
        lock (gate)
        {
            if (answers is not null && answers != Text)
            {
                Text = string.Join(' ', answers.Split(' ').Union(Text?.Split(' ') ?? []));
            }
        }
    }

    /// <summary>Returns the job's answer for a version. If it has none yet, <paramref name="first"/> becomes it.</summary>
    public bool GetOrAdd(int version, bool first)
    {
        string yes = version.ToString(CultureInfo.InvariantCulture);
        string no = "-" + yes;
        string? known = Text?.Split(' ').FirstOrDefault(answer => answer == yes || answer == no);
        known ??= first ? yes : no;
        Add(known);
        return known == yes;
    }
}
