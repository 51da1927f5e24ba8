using System.Collections;
using System.Reflection;
using Loom.Raft.Options;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Tests.Model;

/// <summary>
/// Compares the properties of public options with their tables (the folders named Options). The tests of Loom.Raft compile
/// this file, too.
/// </summary>
internal static class OptionProperties
{
    public static OptionEntry[] In(Type table) =>
        [.. table.GetProperties().Select(property => property.GetValue(null)).OfType<OptionEntry>()];

    /// <summary>A line for each difference.</summary>
    /// <param name="entries">What the tables say.</param>
    /// <param name="faultsOf">The check of the options.</param>
    public static List<string> Differences<TOptions>(
        IReadOnlyList<OptionEntry> entries,
        Func<TOptions, IEnumerable<string>> faultsOf
    )
        where TOptions : new()
    {
        PropertyInfo[] properties =
        [
            .. typeof(TOptions)
                .GetProperties()
                .Where(property =>
                    property.CanWrite
                    && !property.IsDefined(typeof(System.ComponentModel.EditorBrowsableAttribute))
                    && property.PropertyType != typeof(ILoggerFactory)
                    && property.PropertyType != typeof(System.Text.Json.JsonSerializerOptions)
                ),
        ];
        List<string> differences =
        [
            .. properties
                .Select(property => property.Name)
                .Except(entries.Select(entry => entry.Name))
                .Select(name => $"{name} is in no table"),
        ];
        foreach (OptionEntry entry in entries)
        {
            PropertyInfo property = properties.Single(property => property.Name == entry.Name);
            string value = Write(entry, property.GetValue(new TOptions()));
            if (value != entry.DefaultText)
            {
                differences.Add($"{entry.Name} is {value}, and its table says {entry.DefaultText}");
            }

            string facts = $"Default {entry.DefaultText}{(entry.Bounds.Length > 0 ? "; " + entry.Bounds : "")}";
            string comment = DocComments.Of(property);
            if (!new[] { ".", ":" }.Any(end => comment.Contains(facts + end, StringComparison.Ordinal)))
            {
                differences.Add($"The comment of {entry.Name} does not say \"{facts}.\": {comment}");
            }

            foreach (object extreme in Extremes(property.PropertyType))
            {
                TOptions options = new();
                property.SetValue(options, extreme);
                bool isRefused = faultsOf(options)
                    .Any(fault => fault.StartsWith($"{entry.Name} is ", StringComparison.Ordinal));
                if (isRefused != IsBeyond(entry, extreme))
                {
                    differences.Add($"{entry.Name} may be {extreme}: {!isRefused}, and its table says {isRefused}");
                }
            }
        }

        return differences;
    }

    private static string Write(OptionEntry entry, object? value) =>
        (entry, value) switch
        {
            (RangeOption<TimeSpan> option, TimeSpan duration) => option.Write(duration),
            (RangeOption<long> option, long number) => option.Write(number),
            (RangeOption<int> option, int number) => option.Write(number),
            (_, null) => "null",
            (_, bool isOn) => isOn ? "true" : "false",
            (_, string text) => $"\"{text}\"",
            (_, IEnumerable items) => items.Cast<object>().Any() ? "not empty" : "empty",
            _ => value.ToString()!,
        };

    private static object[] Extremes(Type type) =>
        type == typeof(TimeSpan) ? [TimeSpan.FromTicks(-1), TimeSpan.FromDays(10_000)]
        : type == typeof(long) ? [long.MinValue, long.MaxValue]
        : type == typeof(int) ? [int.MinValue, int.MaxValue]
        : [];

    private static bool IsBeyond(OptionEntry entry, object value) =>
        (entry, value) switch
        {
            (RangeOption<TimeSpan> option, TimeSpan duration) => option.Errors(duration).Any(),
            (RangeOption<long> option, long number) => option.Errors(number).Any(),
            (RangeOption<int> option, int number) => option.Errors(number).Any(),
            _ => false,
        };
}
