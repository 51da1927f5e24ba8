using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>The metadata of types by reflection, changed so that objects are stored by their fields.</summary>
internal sealed class StateResolver : DefaultJsonTypeInfoResolver
{
    /// <summary>Creates the resolver, with Loom's modifier first.</summary>
    /// <param name="ofApplication">Modifiers that run after Loom's, so that they have the last word.</param>
    [RequiresUnreferencedCode(StateContract.Reflects), RequiresDynamicCode(StateContract.Reflects)]
    public StateResolver(IEnumerable<Action<JsonTypeInfo>> ofApplication)
    {
        Modifiers.Add(StateContract.Apply);
        foreach (Action<JsonTypeInfo> modifier in ofApplication)
        {
            Modifiers.Add(modifier);
        }
    }
}
