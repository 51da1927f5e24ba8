using System.Reflection;
using System.Reflection.Metadata;

namespace Loom.TestSupport;

/// <summary>One use of another assembly's member in the code of an assembly: which folder and type uses it, and what it is ("System.Threading.Tasks.Task::Run").</summary>
public readonly record struct MemberUse(string Folder, string Type, string Member);

/// <summary>
/// Reads every member of other assemblies that the method bodies of an assembly refer to, from its metadata and IL: what T3 forbids is then found however it is written
/// (extension method, using static, lambda), and a folder may be allowed what others are not.
/// </summary>
public static class MemberReferences
{
    public static IReadOnlyList<MemberUse> Of(Assembly assembly)
    {
        using CodeReader code = new(assembly);
        MetadataReader reader = code.Metadata;
        HashSet<MemberUse> uses = [];
        foreach (TypeDefinitionHandle handle in reader.TypeDefinitions)
        {
            TypeDefinitionHandle outer = code.Outermost(handle);
            if (code.FolderOf(outer) is not { } folder)
            {
                continue;
            }

            string name = reader.GetString(reader.GetTypeDefinition(outer).Name);
            foreach (MethodDefinitionHandle method in reader.GetTypeDefinition(handle).GetMethods())
            {
                uses.UnionWith(
                    code.Names(reader.GetMethodDefinition(method))
                        .Select(used => Describe(reader, used))
                        .Where(member => member.Length > 0)
                        .Select(member => new MemberUse(folder, name, member))
                );
            }
        }

        return [.. uses];
    }

    private static string Describe(MetadataReader reader, EntityHandle handle) =>
        handle.Kind switch
        {
            HandleKind.MethodSpecification => Describe(
                reader,
                reader.GetMethodSpecification((MethodSpecificationHandle)handle).Method
            ),
            HandleKind.MemberReference => DescribeMember(
                reader,
                reader.GetMemberReference((MemberReferenceHandle)handle)
            ),
            HandleKind.TypeReference or HandleKind.TypeSpecification => TypeName(reader, handle),
            _ => "",
        };

    private static string DescribeMember(MetadataReader reader, MemberReference member)
    {
        string parent = TypeName(reader, member.Parent);
        return parent.Length == 0 ? "" : $"{parent}::{reader.GetString(member.Name)}";
    }

    private static string TypeName(MetadataReader reader, EntityHandle handle)
    {
        switch (handle.Kind)
        {
            case HandleKind.TypeReference:
                TypeReference type = reader.GetTypeReference((TypeReferenceHandle)handle);
                string name = reader.GetString(type.Name);
                return type.ResolutionScope.Kind == HandleKind.TypeReference
                    ? $"{TypeName(reader, type.ResolutionScope)}.{name}"
                    : $"{reader.GetString(type.Namespace)}.{name}";
            case HandleKind.TypeSpecification:
                BlobReader signature = reader.GetBlobReader(
                    reader.GetTypeSpecification((TypeSpecificationHandle)handle).Signature
                );
                // GENERICINST (CLASS | VALUETYPE) type …: the open type is what a rule names. Arrays and type parameters name nothing.
                if (signature.ReadByte() != 0x15)
                {
                    return "";
                }

                _ = signature.ReadByte();
                return TypeName(reader, signature.ReadTypeHandle());
            default:
                return "";
        }
    }
}
