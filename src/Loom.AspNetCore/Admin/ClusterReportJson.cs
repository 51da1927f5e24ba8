using System.Text.Json.Serialization;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serializes a <see cref="ClusterReport"/> as JSON, with the same settings as <see cref="ReportJson"/> has for one
/// member.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    Converters = [typeof(HexadecimalId)],
    RespectNullableAnnotations = true,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(ClusterReport))]
internal sealed partial class ClusterReportJson : JsonSerializerContext;
