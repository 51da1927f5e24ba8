using System.Text.Json.Serialization;
using Loom.Store;

namespace Loom.Client.Translation;

/// <summary>A status on the wire. A round trip that was never measured is NaN.</summary>
[JsonSerializable(typeof(LoomStatus))]
[JsonSourceGenerationOptions(NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals)]
internal sealed partial class StatusJson : JsonSerializerContext;
