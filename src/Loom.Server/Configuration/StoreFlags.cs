using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.Server.Configuration;

/// <summary>
/// Derives the flags of <c>loom serve</c> that set the store's options from the rows of <see cref="StoreOptionTable"/>.
/// The type of an option decides how its flag is parsed.
/// </summary>
internal static class StoreFlags
{
    private static IEnumerable<OptionRow> Rows =>
        StoreOptionTable.All.Where(row => row.Flag is not null && !row.Has(OptionTraits.OwnParser));

    public static IReadOnlyList<Setting> All { get; } = [.. Rows.Select(row => Describe(row, row.Flag!))];

    /// <summary>Parses each of these flags, and stores its value in <paramref name="options"/>.</summary>
    /// <exception cref="Loom.Core.Options.ConfigurationException">A flag is wrong.</exception>
    public static void Read(SettingSources sources, LoomOptions options)
    {
        foreach (OptionRow row in Rows)
        {
            string flag = row.Flag!;
            (row as OptionRow<string>)?.Set(options, sources.Text(flag));
            (row as OptionRow<bool>)?.Set(options, sources.IsOn(flag));
            (row as OptionRow<int>)?.Set(options, sources.Number<int>(flag));
            (row as OptionRow<long>)?.Set(options, sources.Number<long>(flag));
            (row as OptionRow<TimeSpan>)?.Set(options, sources.Duration(flag));
            (row as OptionRow<IReadOnlyList<string>>)?.Set(
                options,
                Raft.Model.ClusterSettings.Names(sources.Text(flag))
            );
        }
    }

    private static Setting Describe(OptionRow row, string flag) =>
        row.Entry switch
        {
            TextOption text => Setting.Of(flag, text),
            RangeOption<int> number => Setting.Of(flag, KindOf(row), number),
            RangeOption<long> number => Setting.Of(flag, KindOf(row), number),
            RangeOption<TimeSpan> duration => Setting.Of(flag, KindOf(row), duration),
            _ when row is OptionRow<bool> => new(flag, SettingKind.Boolean, SettingUse.Works, "false", row.Entry.Help),
            _ when row is OptionRow<IReadOnlyList<string>> => new(
                flag,
                SettingKind.Text,
                SettingUse.Works,
                "",
                $"{row.Entry.Help}, with commas"
            ),
            _ => throw new InvalidOperationException($"--{flag} needs a parser of its own"),
        };

    private static SettingKind KindOf(OptionRow row) =>
        row.Has(OptionTraits.InBytes) ? SettingKind.Bytes
        : row.Has(OptionTraits.InMilliseconds) ? SettingKind.Milliseconds
        : row.Has(OptionTraits.InSeconds) ? SettingKind.Seconds
        : row is OptionRow<TimeSpan> ? SettingKind.Duration
        : SettingKind.Integer;
}
