using Loom.AspNetCore.Records;

namespace Loom.AspNetCore.Doctor;

/// <summary>Reports the updates of many records that have stopped halfway, on the asked member's replica.</summary>
internal static class UpdateRules
{
    public static Finding Of(UpdateReport one) =>
        Checks.UpdateStopped.Warning(
            $"The update {one.Name} of the map {one.Map} has {(one.HasFailed ? "failed" : "stopped")} after {one.Checked} of {Words.Count(one.Total, "record")}."
        );
}
