using System.Runtime.CompilerServices;

namespace Loom.Shared;

/// <summary>The callbacks by which an application sets options.</summary>
internal static class ConfigureCallback
{
    /// <summary>An async lambda compiles as an Action. What it sets after its first await would come too late.</summary>
    /// <exception cref="ArgumentException">The callback is async.</exception>
    public static void ThrowIfAsync(Delegate? configure)
    {
        // A native program may have no metadata of the method.
        if (
            RuntimeFeature.IsDynamicCodeSupported
            && configure?.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false) == true
        )
        {
            throw new ArgumentException(
                "The callback that sets the options is async, and Loom cannot await it. Nothing was added. Await the values first, then set them in a plain callback.",
                nameof(configure)
            );
        }
    }
}
