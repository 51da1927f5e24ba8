using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Records;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// The doctor's rules for the indexes of maps. They report an index that is not built, is unused,
/// or has duplicates, on the replica of the member that the doctor has asked.
/// </summary>
internal static class IndexRules
{
    public static IEnumerable<Finding> Of(ClusterReport facts)
    {
        IEnumerable<Finding> findings = facts.Indexes.SelectMany(Of);
        return facts.HasUnseenMaps
            ? findings.Append(Checks.MapsNotExamined.Note("The store has more keys or maps than the doctor looks at."))
            : findings;
    }

    private static IEnumerable<Finding> Of(IndexReport index)
    {
        string subject = $"The index {index.Name} of the map {index.Map}";
        if (index is { IsBuilt: false, HasBuildFailed: true })
        {
            yield return Checks.IndexNotBuilt.Warning($"{subject} is not built, and its last build has failed.");
        }
        else if (!index.IsBuilt)
        {
            yield return WaitsForApplication(Checks.IndexNotBuilt, index, $"{subject} is not built.");
        }
        else if (index.IsUnused)
        {
            yield return Checks.IndexUnused.Note($"{subject} is declared by no running process.");
        }

        if (index.HasDuplicates)
        {
            yield return Checks.IndexDuplicates.Warning($"{subject} is unique, and some records share a value.");
        }
    }

    /// <summary>
    /// Returns the doctor's finding for an index that waits for the application to build it. It is a note for
    /// the first ten minutes if a process runs that has declared the map, and otherwise a warning.
    /// </summary>
    private static Finding WaitsForApplication(Check check, IndexReport index, string seen) =>
        !index.HasProcess ? check.Warning($"{seen} No running process has declared the map.")
        : index.UnchangedSeconds >= IndexReport.UnchangedTooLong
            ? check.Warning($"{seen} The doctor first saw that {Words.Time(1000 * index.UnchangedSeconds)} ago.")
        : check.Note($"{seen} The application runs, so ask again in ten minutes.");
}
