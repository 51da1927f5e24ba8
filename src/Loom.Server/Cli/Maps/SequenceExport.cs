using System.Globalization;
using System.Text;
using System.Text.Json;
using Loom.Core.Records;

namespace Loom.Server.Cli.Maps;

/// <summary>
/// Carries the sequences of <c>NextIdAsync</c> through an export, so that the application does not get the ids of the
/// imported records again.
/// </summary>
/// <remarks>
/// A sequence belongs to no map, so an export has all that its user may read. An import only raises them, which at worst
/// leaves a gap.
/// </remarks>
internal static class SequenceExport
{
    /// <summary>Returns the largest reserved id of each sequence as one JSON object, or null if there is no sequence.</summary>
    public static async Task<RawJson?> ReadAsync(MapSession map, ILoomStore store, Revision at)
    {
        SortedDictionary<string, long> sequences = new(StringComparer.Ordinal);
        foreach (KeyRange range in await ReadableAsync(store, map.Token))
        {
            await foreach (KeyValue counter in map.ScanAsync(store, range, at))
            {
                if (NumberOf(counter) is { } last)
                {
                    sequences[Encoding.UTF8.GetString(counter.Key.Span[IdBlocks.Counters.Start.Length..])] = last;
                }
            }
        }

        IEnumerable<string> members = sequences.Select(one =>
            FormattableString.Invariant($"\"{JsonEncodedText.Encode(one.Key)}\":{one.Value}")
        );
        return sequences.Count == 0 ? null : new($"{{{string.Join(',', members)}}}");
    }

    /// <summary>Raises each sequence to its exported value. Call it before any record is written.</summary>
    public static async Task ImportAsync(MapSession map, Dictionary<string, long> exported)
    {
        foreach ((string name, long last) in exported)
        {
            if (!await map.Session.Client.WriteAsync(store => TryRaiseAsync(store, name, last, map.Token)))
            {
                string note =
                    $"warning: this user may not write the sequence {name}, so it was not raised to {last}. If the map takes its ids from there, import the file as root";
                map.Session.Note(Shell.DataWriter.Printable(Encoding.UTF8.GetBytes(note)));
            }
        }
    }

    /// <summary>Returns false if the user may not write the sequence.</summary>
    private static async Task<bool> TryRaiseAsync(LoomClient store, string name, long last, CancellationToken token)
    {
        byte[] key = Encoding.UTF8.GetBytes(IdBlocks.KeyOf(name));
        try
        {
            KeyValue? counter = await store.GetAsync(key, ReadConsistency.Linearizable, token);
            long current = counter is null ? 0 : NumberOf(counter) ?? throw NoNumber(name);
            if (current < last)
            {
                // An increment cannot undo a reservation that the application makes at the same time.
                await store.IncrementAsync(IdBlocks.KeyOf(name), last - current, token);
            }

            return true;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            return false;
        }
    }

    /// <summary>Returns the ranges of counters that the user may read.</summary>
    private static async Task<List<KeyRange>> ReadableAsync(ILoomStore store, CancellationToken token)
    {
        if (await store.Auth.RequireUserAsync(token) is not { } user)
        {
            return [IdBlocks.Counters];
        }

        IReadOnlyList<string> roles = (await store.Auth.GetUserRolesAsync(user, token)).Names;
        if (roles.Contains("root"))
        {
            return [IdBlocks.Counters];
        }

        List<KeyRange> readable = [];
        foreach (string role in roles)
        {
            AuthPermissions granted = await store.Auth.GetRolePermissionsAsync(role, token);
            readable.AddRange(
                granted
                    .Permissions.Where(permission => permission.Kind != PermissionKind.Write)
                    .Select(permission => CountersIn(permission.Range))
                    .OfType<KeyRange>()
            );
        }

        return readable;
    }

    private static KeyRange? CountersIn(KeyRange range)
    {
        if (range.IsSingle)
        {
            return IdBlocks.IsCounter(range.Start.Span) ? range : null;
        }

        KeyRange all = IdBlocks.Counters;
        bool endsLater = range.End.Span is [0] || range.End.Span.SequenceCompareTo(all.End.Span) > 0;
        ReadOnlyMemory<byte> start = range.Start.Span.SequenceCompareTo(all.Start.Span) > 0 ? range.Start : all.Start;
        ReadOnlyMemory<byte> end = endsLater ? all.End : range.End;
        return start.Span.SequenceCompareTo(end.Span) < 0 ? new KeyRange(start, end) : null;
    }

    private static long? NumberOf(KeyValue counter) =>
        long.TryParse(counter.Value.Span, CultureInfo.InvariantCulture, out long number) ? number : null;

    private static CommandException NoNumber(string name) =>
        CommandException.Failure(
            $"the key {IdBlocks.KeyOf(name)} holds no number, so its sequence cannot be raised. No record was imported",
            "put the largest id that the sequence has given there"
        );
}
