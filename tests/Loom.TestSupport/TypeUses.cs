using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Metadata;

namespace Loom.TestSupport;

/// <summary>One type of an assembly that uses another: in a signature, a field, a base type or the body of a method.</summary>
/// <param name="Folder">The folder of the user's source below its project; empty for the project's own folder.</param>
/// <param name="Type">The type that uses the other.</param>
/// <param name="UsedFolder">The folder of the used type.</param>
/// <param name="UsedType">The used type.</param>
public readonly record struct TypeUse(string Folder, string Type, string UsedFolder, string UsedType);

/// <summary>Which types of an assembly use which, and in which folder each has its source. A constant is not seen: the compiler copies it to where it is used.</summary>
public static class TypeUses
{
    public static IReadOnlyList<TypeUse> Of(Assembly assembly)
    {
        using CodeReader code = new(assembly);
        MetadataReader metadata = code.Metadata;
        Dictionary<TypeDefinitionHandle, (string Folder, string Name)> homes = [];
        foreach (TypeDefinitionHandle type in metadata.TypeDefinitions.Where(t => code.Outermost(t) == t))
        {
            if (code.FolderOf(type) is { } folder)
            {
                homes[type] = (folder, metadata.GetString(metadata.GetTypeDefinition(type).Name));
            }
        }

        HashSet<TypeUse> uses = [];
        foreach (TypeDefinitionHandle type in metadata.TypeDefinitions)
        {
            if (!homes.TryGetValue(code.Outermost(type), out (string Folder, string Name) user))
            {
                continue;
            }

            foreach (TypeDefinitionHandle used in UsedBy(code, type).Select(code.Outermost).Distinct())
            {
                if (homes.TryGetValue(used, out (string Folder, string Name) home) && home != user)
                {
                    uses.Add(new TypeUse(user.Folder, user.Name, home.Folder, home.Name));
                }
            }
        }

        return [.. uses];
    }

    private static HashSet<TypeDefinitionHandle> UsedBy(CodeReader code, TypeDefinitionHandle handle)
    {
        MetadataReader metadata = code.Metadata;
        TypeDefinition type = metadata.GetTypeDefinition(handle);
        Collector found = new(metadata);
        found.Add(type.BaseType);
        foreach (InterfaceImplementationHandle each in type.GetInterfaceImplementations())
        {
            found.Add(metadata.GetInterfaceImplementation(each).Interface);
        }

        foreach (FieldDefinitionHandle field in type.GetFields())
        {
            metadata.GetFieldDefinition(field).DecodeSignature(found, null);
        }

        foreach (MethodDefinition method in type.GetMethods().Select(metadata.GetMethodDefinition))
        {
            method.DecodeSignature(found, null);
            foreach (EntityHandle name in code.Names(method))
            {
                found.Add(name);
            }
        }

        return found.Types;
    }

    /// <summary>Collects the types of this assembly that signatures and names lead to.</summary>
    private sealed class Collector(MetadataReader metadata) : ISignatureTypeProvider<bool, object?>
    {
        public HashSet<TypeDefinitionHandle> Types { get; } = [];

        public void Add(EntityHandle handle)
        {
            if (handle.IsNil)
            {
                return;
            }

            switch (handle.Kind)
            {
                case HandleKind.TypeDefinition:
                    Types.Add((TypeDefinitionHandle)handle);
                    break;
                case HandleKind.TypeSpecification:
                    metadata.GetTypeSpecification((TypeSpecificationHandle)handle).DecodeSignature(this, null);
                    break;
                case HandleKind.MethodDefinition:
                    Types.Add(metadata.GetMethodDefinition((MethodDefinitionHandle)handle).GetDeclaringType());
                    break;
                case HandleKind.FieldDefinition:
                    Types.Add(metadata.GetFieldDefinition((FieldDefinitionHandle)handle).GetDeclaringType());
                    break;
                case HandleKind.MemberReference:
                    Add(metadata.GetMemberReference((MemberReferenceHandle)handle).Parent);
                    break;
                case HandleKind.MethodSpecification:
                    MethodSpecification method = metadata.GetMethodSpecification((MethodSpecificationHandle)handle);
                    method.DecodeSignature(this, null);
                    Add(method.Method);
                    break;
            }
        }

        public bool GetTypeFromDefinition(MetadataReader reader, TypeDefinitionHandle handle, byte rawTypeKind) =>
            Types.Add(handle);

        public bool GetTypeFromSpecification(
            MetadataReader reader,
            object? genericContext,
            TypeSpecificationHandle handle,
            byte rawTypeKind
        ) => reader.GetTypeSpecification(handle).DecodeSignature(this, genericContext);

        public bool GetTypeFromReference(MetadataReader reader, TypeReferenceHandle handle, byte rawTypeKind) => true;

        public bool GetPrimitiveType(PrimitiveTypeCode typeCode) => true;

        public bool GetSZArrayType(bool elementType) => true;

        public bool GetArrayType(bool elementType, ArrayShape shape) => true;

        public bool GetByReferenceType(bool elementType) => true;

        public bool GetPointerType(bool elementType) => true;

        public bool GetPinnedType(bool elementType) => true;

        public bool GetFunctionPointerType(MethodSignature<bool> signature) => true;

        public bool GetGenericInstantiation(bool genericType, ImmutableArray<bool> typeArguments) => true;

        public bool GetGenericMethodParameter(object? genericContext, int index) => true;

        public bool GetGenericTypeParameter(object? genericContext, int index) => true;

        public bool GetModifiedType(bool modifier, bool unmodifiedType, bool isRequired) => true;
    }
}
