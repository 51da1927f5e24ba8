using System.Text;
using Loom.Core.Model;
using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Store.Model;

/// <summary>
/// Parses and formats the value of the setting "read-leases". The value starts with "off", "on" or a duration, and may
/// continue with the key prefixes that the leases cover, as in "on,config/,flags/".
/// </summary>
internal static class ReadLeaseText
{
    /// <summary>
    /// The maximum number of prefixes. It is small, because the leader compares each written key with each prefix.
    /// </summary>
    public const int MaxPrefixes = 32;

    /// <summary>
    /// The maximum number of characters of all prefixes with their commas. It leaves space for the duration within the
    /// length limit of a setting.
    /// </summary>
    public const int MaxLength = 1000;

    /// <summary>The description of the allowed values, for help and error messages.</summary>
    public static string Values { get; } =
        $"off, on, or the duration of a lease such as 2s, at most {GoDuration.Write(ClusterSettings.LongestReadLease)}. "
        + $"To lease only some keys, add up to {MaxPrefixes} prefixes, as in on,config/,users/. "
        + "Each prefix ends with a slash, and that of a map is just its name and a slash";

    /// <summary>
    /// Returns the value of the cluster setting "read-leases" that a member's options stand for, such as "off" or
    /// "on,config/".
    /// </summary>
    public static string Of(LoomOptions options) =>
        options.ReadLeases || options.ReadLeasePrefixes.Count > 0
            ? Write(ClusterSettings.On, options.ReadLeasePrefixes)
            : ClusterSettings.Off;

    /// <summary>
    /// Returns the canonical form of a user's value, or null if the value is not allowed. A value that has only
    /// prefixes means "on" for them.
    /// </summary>
    public static string? Parse(string text)
    {
        string[] parts = text.Split(',', StringSplitOptions.TrimEntries);
        bool hasHead = !parts[0].EndsWith('/');
        string? head = hasHead ? ParseHead(parts[0]) : ClusterSettings.On;
        string[] prefixes = hasHead ? parts[1..] : parts;
        if (head is null || (head == ClusterSettings.Off && prefixes.Length > 0) || Errors(prefixes).Any())
        {
            return null;
        }

        return Write(head, prefixes);
    }

    /// <summary>
    /// Returns a sentence with the fix for each fault of <see cref="LoomOptions.ReadLeasePrefixes"/>.
    /// </summary>
    public static IEnumerable<string> Errors(IReadOnlyList<string> prefixes)
    {
        const string Option = nameof(LoomOptions.ReadLeasePrefixes);
        if (prefixes.Count > MaxPrefixes || string.Join(',', prefixes).Length > MaxLength)
        {
            yield return $"{Option} may have {MaxPrefixes} prefixes, of {MaxLength} characters together: use a prefix that several have in common.";
        }

        foreach (string prefix in prefixes)
        {
            if (FaultOf(prefix) is { } fault)
            {
                yield return $"{Option} has {SettingText.Quoted(prefix)}, which {fault}.";
            }
        }
    }

    private static string? FaultOf(string prefix)
    {
        if (prefix.Length == 0 || char.IsWhiteSpace(prefix[0]) || prefix.Any(one => one == ',' || char.IsControl(one)))
        {
            return "is empty, starts with a space, or has a comma or a control character: give each prefix as a plain text of its own, such as 'config/'";
        }

        // A query reads the records of a map together with its index entries, and apply derives the latter from the
        // former.
        byte[] bytes = Encoding.UTF8.GetBytes(prefix.EndsWith('/') ? prefix : prefix + "/");
        if (MapKeys.PartOf(bytes, out int nameLength) != MapPart.None)
        {
            return $"is only a part of a map: write '{Encoding.UTF8.GetString(bytes, 0, nameLength)}/'";
        }

        // Otherwise "users" would also make each write to the map "users-archive" wait.
        return prefix.EndsWith('/') ? null : $"does not end with a slash: write '{prefix}/'";
    }

    private static string? ParseHead(string text)
    {
        if (text == ClusterSettings.On)
        {
            return text;
        }

        return
            ClusterSettings.Duration(text) is { Microseconds: 0, Nanoseconds: 0 } duration
            && duration <= ClusterSettings.LongestReadLease
            ? ClusterSettings.DurationOrOff(duration)
            : null;
    }

    /// <summary>
    /// Formats a value of the setting "read-leases" from its first word and its key prefixes. It sorts the prefixes, so
    /// that members which list them in different orders still agree on the setting's first value.
    /// </summary>
    private static string Write(string head, IEnumerable<string> prefixes) =>
        ClusterSettings.JoinScope(head, string.Join(',', prefixes.Distinct().Order(StringComparer.Ordinal)));
}
