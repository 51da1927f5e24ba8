using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Records;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// The doctor's rules for the indexes of maps. They report an index that is not built, is unused,
/// or has duplicates, on the replica of the member that the doctor has asked.
/// </summary>
internal static class IndexRules
{
    public static IEnumerable<Finding> Of(ClusterReport facts) => facts.Indexes.SelectMany(Of);

    private static IEnumerable<Finding> Of(IndexReport index)
    {
        string subject = $"The index {index.Name} of the map {index.Map}";
        if (index.HasProblem)
        {
            yield return Checks.IndexNotBuilt.Warning($"{subject} cannot serve queries until a problem is corrected.");
        }
        else if (!index.IsBuilt)
        {
            yield return Checks.IndexNotBuilt.Note($"{subject} is being built.");
        }
        else if (index.IsUnused)
        {
            yield return Checks.IndexUnused.Note($"{subject} has not been used for a week.");
        }

        if (index.HasDuplicates)
        {
            yield return Checks.IndexDuplicates.Warning($"{subject} is unique, and some records share a value.");
        }
    }
}
