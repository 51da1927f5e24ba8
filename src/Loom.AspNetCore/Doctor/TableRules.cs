using Loom.AspNetCore.Records;

namespace Loom.AspNetCore.Doctor;

/// <summary>Reports the foreign keys of EF Core's tables that some rows break, on the asked member's replica.</summary>
internal static class TableRules
{
    public static Finding Of(OrphanReport one) =>
        Checks.TableOrphans.Warning(
            $"The foreign key {one.ForeignKey} of the table {one.Table} finds no row of {one.Parent} for {one.Orphans} of {Words.Count(one.Checked, "checked row")}."
        );
}
