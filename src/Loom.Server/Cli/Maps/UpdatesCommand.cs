using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map updates</c>.</summary>
internal static class UpdatesCommand
{
    public static Command Create(CommandLineOptions common) =>
        MapCommands.OnMap(
            common,
            new("updates", "Show the named updates of many records, with their progress and last error"),
            async (_, map) =>
            {
                List<StoredUpdate> updates = await map.Session.Client.ReadAsync(store =>
                    UpdateSurvey.ReadAsync(store, map.Keys, ReadConsistency.Linearizable, map.Token)
                );
                if (updates.Count == 0)
                {
                    await map.RequireStateAsync();
                    map.Session.Note($"The map {map.Name} has no named updates.");
                }
                else if (updates.Count == UpdateSurvey.MaxUpdates)
                {
                    map.Session.Note($"These are the first {UpdateSurvey.MaxUpdates} updates, and there may be more.");
                }

                map.Session.Data.Records(
                    updates.ConvertAll(Describe),
                    update => update,
                    "updates",
                    ["UPDATE", "STATE", "CHECKED", "CHANGED", "LAST ACTIVITY", "ERROR"],
                    Row,
                    isWide: true
                );
                return ExitCode.Ok;
            }
        );

    private static UpdateOutput Describe(StoredUpdate update) =>
        new(
            update.Name,
            update.Describe(TimeProvider.System.GetUtcNow()),
            update.State.Checked,
            update.State.Total,
            update.State.Changed,
            update.State.SavedAt,
            update.State.Error
        );

    private static string[] Row(UpdateOutput update) =>
        [
            DataWriter.Printable(Encoding.UTF8.GetBytes(update.Name)),
            update.State,
            string.Create(CultureInfo.InvariantCulture, $"{update.Checked} of {update.Total}"),
            update.Changed.ToString(CultureInfo.InvariantCulture),
            update.LastActivity.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
            DataWriter.Printable(Encoding.UTF8.GetBytes(update.Error ?? "")),
        ];
}
