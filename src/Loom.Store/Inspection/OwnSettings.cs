using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.Store.Inspection;

/// <summary>Reports this member's options, for the doctor.</summary>
internal static class OwnSettings
{
    /// <summary>Returns the value of every option by its name, except for secrets.</summary>
    public static SortedDictionary<string, string> Of(LoomOptions options)
    {
        SortedDictionary<string, string> settings = new(StringComparer.Ordinal);
        foreach (OptionRow row in StoreOptionTable.All.Where(row => !row.Has(OptionTraits.Secret)))
        {
            settings.Add(row.Entry.Name, row.Report(options));
        }

        // Report the effective quota, so that members can be compared. The option's 0 stands for the default size.
        settings[nameof(options.QuotaBytes)] =
            options.EffectiveQuotaBytes == 0 ? "no limit" : OptionText.Count(options.EffectiveQuotaBytes);
        return settings;
    }
}
