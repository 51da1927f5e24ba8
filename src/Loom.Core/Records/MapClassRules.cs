using System.Runtime.CompilerServices;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Judges the class of a map's records once, when the map is created.</summary>
internal static class MapClassRules<TValue>
{
    // An application may create a map, and even its serializer, for each request. Only JSON has options that matter here.
    private static readonly ConditionalWeakTable<object, string[]> Verdicts = [];

    /// <exception cref="NotSupportedException">The message names each member that the map cannot store faithfully.</exception>
    public static void Require(string map, ILoomSerializer<TValue> serializer)
    {
        JsonValues<TValue>? json = serializer as JsonValues<TValue>;
        string[] objections = Verdicts.GetOrAdd(
            (object?)json?.Contract ?? serializer.GetType(),
            static (_, one) =>
                [
                    .. new EntityRules(TrackedRecord<TValue>.FormatOf(one)).Objections(),
                    .. (one as JsonValues<TValue>)?.ObjectionsToRecord ?? [],
                ],
            serializer
        );
        if (objections.Length > 0)
        {
            ValueErrors.ThrowIfAny($"The map '{map}'", typeof(TValue), objections);
        }
    }
}
