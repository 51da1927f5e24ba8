using System.Globalization;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Loom.Jobs;

namespace Loom.Scenarios.Versions;

/// <summary>
/// The properties of objects as text. A line has an object's type and name, and then those of its properties that are
/// set, separated by tabs. A line with only a type lists all its properties, so that a later build may add others.
/// </summary>
internal sealed partial class GoldenFacts
{
    private readonly SortedDictionary<string, string[]> lines = new(StringComparer.Ordinal);

    public string[] Lines => [.. lines.Select(line => string.Join('\t', [line.Key, .. line.Value]))];

    /// <summary>Returns a value as text that is the same in each culture.</summary>
    public static string Text(object? value) =>
        value switch
        {
            DateTimeOffset date => date.UtcDateTime.ToString(
                "yyyy-MM-ddTHH:mm:ss.FFFFFFF",
                CultureInfo.InvariantCulture
            ),
            byte[] bytes => Text(new ReadOnlyMemory<byte>(bytes)),
            ReadOnlyMemory<byte> bytes when bytes.Length > 200 => Convert.ToHexString(
                SHA256.HashData(bytes.Span),
                0,
                8
            ),
            ReadOnlyMemory<byte> bytes => Text(Encoding.UTF8.GetString(bytes.Span)),
            string text => string.Concat(text.Select(letter => char.IsControl(letter) ? ' ' : letter)),
            JobRateLimit rate => $"{rate.Count} in {rate.Period}",
            JobScheduleOptions options => Text(options.Kind),
            ExportedEntry entry => entry.Key,
            JobFailure failure => $"{failure.Attempt} {Text(failure.EndedAt)} {failure.Worker} {Gist(failure.Error)}",
            IEnumerable<object> items => string.Join(", ", items.Select(Text)),
            _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
        };

    /// <summary>Adds the public properties of an object.</summary>
    /// <param name="name">What tells the object from others of its type.</param>
    /// <param name="value">The object.</param>
    /// <param name="shown">Returns what to record of a property's value.</param>
    public void Add<T>(string name, T value, Func<PropertyInfo, object?, object?>? shown = null)
    {
        PropertyInfo[] properties = typeof(T).GetProperties(BindingFlags.Instance | BindingFlags.Public);
        List<string> facts = [];
        foreach (PropertyInfo property in properties.Where(property => property.CanWrite))
        {
            object? found = property.GetValue(value);
            Type type = property.PropertyType;
            if (Equals(found, type.IsValueType ? Activator.CreateInstance(type) : null))
            {
                continue;
            }

            found = found is string message && IsMessage(property.Name) ? Gist(message) : found;
            if (Text(shown is null ? found : shown(property, found)) is { Length: > 0 } text)
            {
                facts.Add($"{property.Name}={text}");
            }
        }

        lines[typeof(T).Name] = [.. properties.Where(property => property.CanWrite).Select(property => property.Name)];
        lines.Add($"{typeof(T).Name} {name}", [.. facts]);
    }

    /// <summary>Returns a sentence for each object and property of a release that is different here.</summary>
    public IEnumerable<string> DifferencesFrom(string[] release)
    {
        Dictionary<string, string[]> known = release
            .Select(line => line.Split('\t'))
            .ToDictionary(parts => parts[0], parts => parts[1..]);
        foreach (
            (string name, string[] expected) in known.Where(line => line.Key.Contains(' ', StringComparison.Ordinal))
        )
        {
            if (!lines.TryGetValue(name, out string[]? found))
            {
                yield return $"{name} is missing";
                continue;
            }

            foreach (string property in known[name.Split(' ')[0]])
            {
                if (ValueIn(found, property) != ValueIn(expected, property))
                {
                    yield return $"{name}: {property} is {ValueIn(found, property)}, not {ValueIn(expected, property)}";
                }
            }
        }
    }

    private static string ValueIn(string[] facts, string property) =>
        Array.Find(facts, fact => fact.StartsWith($"{property}=", StringComparison.Ordinal))?[(property.Length + 1)..]
        ?? "unset";

    private static bool IsMessage(string property) =>
        property
            is nameof(JobRecord.Error)
                or nameof(JobRecord.UndoError)
                or nameof(JobRecord.Unread)
                or nameof(JobRecord.RetryRefusal)
                or nameof(JobRecord.Unfinished)
                or nameof(JobRecord.UnfinishedEarlier)
                or nameof(JobRecord.WaitsFor)
                or nameof(JobInfo.WaitDescription);

    /// <summary>The wording of Loom's messages may change, so only the errors of handlers within them count.</summary>
    private static string Gist(string message) =>
        $"text({string.Join(' ', HandlerError().Matches(message).Select(match => match.Value).Distinct())})";

    [GeneratedRegex("boom-[a-z]+")]
    private static partial Regex HandlerError();
}
